# Two roots, of which one leads, on three NATS servers and PostgreSQL:
#   NATS_PASSWORD=… ROUTE_PASSWORD=… POSTGRES_PASSWORD=… DASHBOARD_TOKEN=… docker compose -f examples/docker/compose.yaml up --build
name: fractal-tree

x-nats: &nats
  image: nats:2.11-alpine
  command: ["--config", "/etc/nats/cluster.conf"]
  restart: unless-stopped
  healthcheck:
    test: ["CMD", "wget", "-q", "--spider", "http://127.0.0.1:8222/healthz"]
    interval: 2s
    retries: 30

# nats-server parses a variable as it does its file: the inner quotes keep a password that begins with a digit a text.
x-nats-environment: &nats-environment
  NATS_PASSWORD: '"${NATS_PASSWORD:?choose a password}"'
  ROUTE_PASSWORD: '"${ROUTE_PASSWORD:?choose a password of letters and digits}"'
  ROUTES: >-
    ["nats://route:${ROUTE_PASSWORD}@nats-1:6222",
    "nats://route:${ROUTE_PASSWORD}@nats-2:6222",
    "nats://route:${ROUTE_PASSWORD}@nats-3:6222"]

x-root: &root
  build: { context: ../.., dockerfile: examples/docker/Dockerfile }
  restart: unless-stopped
  stop_grace_period: 20s
  read_only: true
  volumes: ["./fractal-tree.yaml:/etc/fractal-tree.yaml:ro"]
  environment: &root-environment
    FRACTAL_TREE_NAME: shop
    FRACTAL_TREE_CONFIG: /etc/fractal-tree.yaml
    FRACTAL_TREE_DASHBOARD_TOKEN: ${DASHBOARD_TOKEN:?choose a token of 16 or more characters}
    FRACTAL_TREE_POSTGRES_URL: postgresql://shop@postgres/shop
    PGPASSWORD: ${POSTGRES_PASSWORD:?choose a password}
    NATS_URL: nats://nats-1:4222,nats://nats-2:4222,nats://nats-3:4222
    NATS_USER: shop
    NATS_PASSWORD: ${NATS_PASSWORD:?choose a password}
  depends_on:
    nats-1: { condition: service_healthy }
    nats-2: { condition: service_healthy }
    nats-3: { condition: service_healthy }
    postgres: { condition: service_healthy }

services:
  nats-1:
    <<: *nats
    environment: { <<: *nats-environment, SERVER_NAME: nats-1 }
    volumes: ["./nats.conf:/etc/nats/cluster.conf:ro", "nats-1:/data"]
    ports: ["127.0.0.1:4222:4222"]
  nats-2:
    <<: *nats
    environment: { <<: *nats-environment, SERVER_NAME: nats-2 }
    volumes: ["./nats.conf:/etc/nats/cluster.conf:ro", "nats-2:/data"]
    ports: ["127.0.0.1:4223:4222"]
  nats-3:
    <<: *nats
    environment: { <<: *nats-environment, SERVER_NAME: nats-3 }
    volumes: ["./nats.conf:/etc/nats/cluster.conf:ro", "nats-3:/data"]
    ports: ["127.0.0.1:4224:4222"]
  postgres:
    image: postgres:17-alpine
    restart: unless-stopped
    environment:
      POSTGRES_USER: shop
      POSTGRES_PASSWORD: ${POSTGRES_PASSWORD:?choose a password}
    volumes: ["postgres:/var/lib/postgresql/data"]
    ports: ["127.0.0.1:5432:5432"]
    healthcheck:
      test: ["CMD", "pg_isready", "-h", "127.0.0.1", "-U", "shop"]
      interval: 2s
      retries: 30
  root-1:
    <<: *root
    ports: ["127.0.0.1:9464:9464"]
  root-2:
    <<: *root
    environment: { <<: *root-environment, FRACTAL_TREE_HTTP_PORT: "9465" }
    ports: ["127.0.0.1:9465:9465"]

volumes: { nats-1: {}, nats-2: {}, nats-3: {}, postgres: {} }
