# The settings of `fractal-tree serve`: see docs/reference/serve.md.
root: shop
log: { engine: jetstream, replicas: 3 }
pools:
  orders: { membersMin: 1 }
services:
  tasks: { endedMax: 50000 }
