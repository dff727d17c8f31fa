# The image of one node: the package that `npm pack` makes, with the dependencies that the lock file names.
FROM node:26-bookworm-slim AS build
WORKDIR /checkout
COPY package.json package-lock.json ./
RUN npm ci --ignore-scripts --no-audit --no-fund
COPY . .
RUN npm pack --silent && mkdir /app && tar -xzf slotcast-*.tgz -C /app --strip-components=1 \
  && cp package-lock.json /app && cd /app \
  && npm ci --omit=dev --ignore-scripts --no-audit --no-fund --prefer-offline \
  && rm package-lock.json

FROM node:26-bookworm-slim
ENV NODE_ENV=production
WORKDIR /app
COPY --from=build /app ./
# Named volumes take their owner from here.
RUN mkdir -p /var/lib/slotcast /etc/slotcast && chown node:node /var/lib/slotcast /etc/slotcast \
  && ln -s /app/bin/slotcast /usr/local/bin/slotcast
USER node
VOLUME /var/lib/slotcast
# SLOTCAST_HEALTH_PORT: the HTTP port of this node, for the check only.
# A node must fail three times in a row, each time for seconds: a busy machine is not a fault.
HEALTHCHECK --interval=5s --timeout=10s --start-period=60s --retries=3 \
  CMD ["cluster/health"]
# Process 1 handles SIGTERM itself and starts no children, so it needs no init.
# It starts itself again with the heap that fits the container's memory: src/config/memory-plan.ts.
ENTRYPOINT ["node", "bin/start.mjs"]
CMD ["node", "--config", "cluster/cluster.yaml", "--config", "cluster/node-1.yaml"]
