# Creates a certificate authority, a server certificate and a client certificate in the current folder. Needs OpenSSL 3.
# subjectAltName must list every name that clients use for the server. See docs/operations/nats.md.
set -e
new="openssl req -x509 -newkey ec -pkeyopt ec_paramgen_curve:P-256 -nodes -days 365"
signed="-CA ca.pem -CAkey ca.key -addext basicConstraints=CA:FALSE"
$new -subj /CN=shop-ca -keyout ca.key -out ca.pem
$new $signed -subj /CN=nats -addext subjectAltName=DNS:localhost,IP:127.0.0.1 -keyout server.key -out server.pem
$new $signed -subj /CN=shop -keyout client.key -out client.pem
