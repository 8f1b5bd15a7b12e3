"""Publishes and subscribes on one NATS connection, without credentials, TLS or reconnects."""
import json
import queue
import socket
import threading
from urllib.parse import urlparse


class NatsSocket:
    def __init__(self, url):
        address = urlparse(url)
        self.socket = socket.create_connection((address.hostname, address.port or 4222))
        self.socket.setsockopt(socket.IPPROTO_TCP, socket.TCP_NODELAY, 1)
        self.stream = self.socket.makefile("rb")
        self.max_payload = json.loads(self.stream.readline().removeprefix(b"INFO"))["max_payload"]
        self.socket.sendall(b'CONNECT {"verbose":false}\r\n')
        self.inbox = queue.Queue(maxsize=1000)
        threading.Thread(target=self.read, daemon=True).start()

    def subscribe(self, subject):
        self.socket.sendall(f"SUB {subject} {subject}\r\n".encode())

    def publish(self, subject, payload):
        self.socket.sendall(f"PUB {subject} {len(payload)}\r\n".encode() + payload + b"\r\n")

    def receive(self, timeout):
        """Returns the next payload, or None if there is none yet."""
        try:
            line, payload = self.inbox.get(timeout=timeout)
        except queue.Empty:
            return None
        if line.startswith(b"-ERR"):
            raise ConnectionError(line.decode().strip())
        if line.startswith(b"PING"):
            self.socket.sendall(b"PONG\r\n")
        return payload

    def read(self):
        try:
            for line in self.stream:
                payload = None
                if line.startswith(b"MSG"):
                    size = int(line.split()[-1])
                    payload = self.stream.read(size + 2)[:size]
                self.inbox.put((line, payload))
        finally:
            self.inbox.put((b"-ERR the NATS connection has closed", None))
