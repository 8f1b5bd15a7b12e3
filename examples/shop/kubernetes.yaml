# The shop on Kubernetes: see docs/operations/deploying.md. The image holds the three programs of this folder, and node_modules.
apiVersion: v1
kind: ConfigMap
metadata: { name: shop }
data: { NATS_URL: "nats://nats:4222", PORT: "8080", VERSION: v1 }
---
# The old root finishes its calls before the new one starts: a new one beside it would end it at once.
apiVersion: apps/v1
kind: Deployment
metadata: { name: shop-root }
spec:
  replicas: 1
  strategy: { type: Recreate }
  selector: { matchLabels: { app: shop-root } }
  template:
    metadata: { labels: { app: shop-root } }
    spec:
      terminationGracePeriodSeconds: 40
      containers:
        - name: root
          image: registry.example.com/shop:v1
          command: [node, root.mjs]
          envFrom: [{ configMapRef: { name: shop } }]
          startupProbe: { tcpSocket: { port: 8080 }, periodSeconds: 1, failureThreshold: 60 }
          readinessProbe: { httpGet: { path: /readyz, port: 8080 }, periodSeconds: 2 }
          livenessProbe: { httpGet: { path: /livez, port: 8080 }, timeoutSeconds: 10 }
---
# New beside old. Members need no Service: their calls come over NATS.
apiVersion: apps/v1
kind: Deployment
metadata: { name: shop-orders }
spec:
  replicas: 4
  strategy: { type: RollingUpdate, rollingUpdate: { maxSurge: 1, maxUnavailable: 0 } }
  selector: { matchLabels: { app: shop-orders } }
  template:
    metadata: { labels: { app: shop-orders } }
    spec:
      terminationGracePeriodSeconds: 40
      containers:
        - name: orders
          image: registry.example.com/shop:v1
          command: [node, orders.mjs]
          envFrom: [{ configMapRef: { name: shop } }]
          startupProbe: { tcpSocket: { port: 8080 }, periodSeconds: 1, failureThreshold: 60 }
          readinessProbe: { httpGet: { path: /readyz, port: 8080 }, periodSeconds: 2 }
          livenessProbe: { httpGet: { path: /livez, port: 8080 }, timeoutSeconds: 10 }
---
apiVersion: policy/v1
kind: PodDisruptionBudget
metadata: { name: shop-orders }
spec:
  maxUnavailable: 1
  selector: { matchLabels: { app: shop-orders } }
---
# Requests keep coming until every proxy has heard that a pod ends: preStop waits for that.
apiVersion: apps/v1
kind: Deployment
metadata: { name: shop-gateway }
spec:
  replicas: 2
  strategy: { type: RollingUpdate, rollingUpdate: { maxSurge: 1, maxUnavailable: 0 } }
  selector: { matchLabels: { app: shop-gateway } }
  template:
    metadata: { labels: { app: shop-gateway } }
    spec:
      terminationGracePeriodSeconds: 40
      containers:
        - name: gateway
          image: registry.example.com/shop:v1
          command: [node, gateway.mjs]
          envFrom: [{ configMapRef: { name: shop } }]
          startupProbe: { tcpSocket: { port: 8080 }, periodSeconds: 1, failureThreshold: 60 }
          readinessProbe: { httpGet: { path: /readyz, port: 8080 }, periodSeconds: 2 }
          livenessProbe: { httpGet: { path: /readyz, port: 8080 }, timeoutSeconds: 10 }
          lifecycle: { preStop: { exec: { command: [sleep, "5"] } } }
---
apiVersion: v1
kind: Service
metadata: { name: shop }
spec:
  selector: { app: shop-gateway }
  ports: [{ port: 80, targetPort: 8080 }]
