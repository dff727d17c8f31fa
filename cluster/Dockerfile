# The image of one node. It has the sources as JavaScript in a few files, which start faster: bin/start.mjs.
FROM node:24-bookworm-slim AS build
WORKDIR /app
COPY package.json package-lock.json ./
# The Node.js among the dependencies is for machines without a fit one; this image has it.
RUN npm ci --omit=dev --no-audit --no-fund && rm -rf node_modules/node-linux-* && npm cache clean --force
COPY bin ./bin
COPY src ./src
# The first start compiles.
RUN node bin/start.mjs --version && test -f dist/program/list.json \
  && node bin/start.mjs ctl --help && test -f dist/ctl/list.json \
  && rm -r node_modules/esbuild node_modules/@esbuild

FROM node:24-bookworm-slim
ENV NODE_ENV=production
WORKDIR /app
COPY --from=build /app/node_modules ./node_modules
COPY --from=build /app/dist ./dist
COPY package.json ./
COPY bin ./bin
COPY cluster ./cluster
# Named volumes take their owner from here.
RUN mkdir -p /var/lib/slotcast /etc/slotcast && chown node:node /var/lib/slotcast /etc/slotcast \
  && ln -s /app/bin/slotcast /usr/local/bin/slotcast
USER node
VOLUME /var/lib/slotcast
# SLOTCAST_HEALTH_PORT: the HTTP port of this node, for the check only.
# A node must fail three times in a row, each time for seconds: a busy machine is no illness.
HEALTHCHECK --interval=5s --timeout=10s --start-period=60s --retries=3 \
  CMD ["cluster/health"]
# Process 1 handles SIGTERM itself and starts no children, so it needs no init.
# It starts itself again with the heap that fits the container's memory: src/config/memory-plan.ts.
ENTRYPOINT ["node", "bin/start.mjs"]
CMD ["node", "--config", "cluster/cluster.yaml", "--config", "cluster/node-1.yaml"]
