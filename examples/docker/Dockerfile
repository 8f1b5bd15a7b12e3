# `fractal-tree serve`, built from a checkout: docker build -f examples/docker/Dockerfile .
FROM node:22-bookworm-slim AS build
WORKDIR /source
COPY package.json package-lock.json ./
RUN npm ci --ignore-scripts --no-audit --no-fund
COPY . .
RUN npm pack
WORKDIR /app
RUN npm install --no-audit --no-fund /source/fractal-tree-*.tgz pg@8

FROM node:22-bookworm-slim
COPY --from=build /app /app
ENV NODE_ENV=production PATH=/app/node_modules/.bin:$PATH FRACTAL_TREE_HTTP_HOST=0.0.0.0 FRACTAL_TREE_HTTP_PORT=9464
# For a volume, where Raft keeps the log.
RUN install -d -o node /data
USER node
EXPOSE 9464
HEALTHCHECK --interval=10s --start-period=20s \
  CMD ["node", "-e", "fetch(`http://127.0.0.1:${process.env.FRACTAL_TREE_HTTP_PORT}/readyz`).then(({ ok }) => process.exit(ok ? 0 : 1))"]
ENTRYPOINT ["fractal-tree"]
CMD ["serve"]
