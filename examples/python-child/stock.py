"""A child in Python, which answers the command `reserve` at the path shop.stock. It needs the package msgpack.

    python3 stock.py nats://127.0.0.1:4222
"""
import sys

from child import Child
from nats_socket import NatsSocket

stock = {"tea": 5}


def reserve(order):
    sku, quantity = order["sku"], order["quantity"]
    if quantity < 0:
        raise ValueError("quantity must not be negative")
    if stock.get(sku, 0) < quantity:
        raise ValueError(f"not enough {sku}")
    stock[sku] -= quantity
    return {"left": stock[sku]}


url = sys.argv[1] if len(sys.argv) > 1 else "nats://127.0.0.1:4222"
Child(NatsSocket(url), tree="acme", path="shop.stock", commands={"reserve": reserve}).run()
