# An application on Kubernetes: the server of docs/operations/production.md.
# Put DATABASE_URL and DASHBOARD_TOKEN into the Secret "shop".
apiVersion: apps/v1
kind: Deployment
metadata: { name: shop }
spec:
  replicas: 3
  strategy: { rollingUpdate: { maxSurge: 1, maxUnavailable: 0 } }
  selector: { matchLabels: { app: shop } }
  template:
    metadata: { labels: { app: shop } }
    spec:
      terminationGracePeriodSeconds: 40
      containers:
        - name: shop
          image: registry.example.com/shop:v1
          command: [node, server.js]
          resources: { requests: { cpu: 1 } }
          envFrom: [{ secretRef: { name: shop } }]
          # Gives proxies time to stop sending requests.
          lifecycle: { preStop: { exec: { command: [sleep, "5"] } } }
          # Allows 70 s, because a replica waits 60 s (startTimeoutMs) for the database.
          startupProbe: { httpGet: { path: /livez, port: 8080 }, periodSeconds: 1, failureThreshold: 70 }
          readinessProbe: { httpGet: { path: /readyz, port: 8080 }, periodSeconds: 2 }
          livenessProbe: { httpGet: { path: /livez, port: 8080 }, timeoutSeconds: 10 }
