# One node of distributed-log. `npm run image -- build` builds it with podman or docker. To build it manually:
#
#   podman build --format=docker --tag=distributed-log .
#   DOCKER_BUILDKIT=1 docker build --file=Containerfile --tag=distributed-log .
#
# Any image with node, npm and a shell can be the base. If npm needs custom settings to reach its registry, pass an .npmrc
# as a build secret, which is stored in no layer: --secret=id=npmrc,src=FILE
ARG BASE_IMAGE=docker.io/library/node:26-bookworm-slim

# The build output is platform-independent, so only the last stage uses the target platform. That stage runs no command.
FROM --platform=$BUILDPLATFORM ${BASE_IMAGE} AS packages
WORKDIR /app
COPY package.json package-lock.json .npmrc ./

FROM packages AS build
RUN --mount=type=secret,id=npmrc,target=/root/.npmrc npm ci
COPY . .
RUN node scripts/build/main.ts dashboard programs \
  && mkdir bin && cp scripts/command.mjs bin/distributed-log && cp scripts/nodeVersion.mjs bin/

# A node has no use for the packages' TypeScript, source maps, manuals, changelogs, and builds for browsers and for development.
FROM packages AS production
RUN --mount=type=secret,id=npmrc,target=/root/.npmrc npm ci --omit=dev \
  && find node_modules -type f \( -name '*.ts' -o -name '*.d.*ts' -o -name '*.map' -o -iname readme.md -o -iname history.md \
    -o -iname 'change*.md' -o -name '*.umd.min.js' -o -name '*.esm.js' -o -name '*.development.*' \) -delete \
  && mkdir /empty

FROM ${BASE_IMAGE}
LABEL org.opencontainers.image.title="distributed-log" org.opencontainers.image.licenses="MIT"
WORKDIR /app
COPY --from=production /app/package.json ./
COPY --from=production /app/node_modules ./node_modules
COPY --from=build /app/dist ./dist
COPY --from=build --chmod=755 /app/bin ./bin
# A new volume inherits the owner of the folder that it is mounted on.
COPY --from=production --chown=1000:1000 /empty /data
COPY --from=production --chown=1000:1000 /empty /logs
VOLUME ["/data", "/logs"]
# With this HOST, the node starts only if it has a token, or if API_TOKEN_FOR=nothing opens it (docs/security.md).
ENV NODE_ENV=production HOST=0.0.0.0 PORT=8080 DATA_DIR=/data LOG_DIR=/logs
# The command `distributed-log` is on the PATH, and talks to this container's node unless it is given other addresses.
ENV PATH=/app/bin:$PATH DISTRIBUTED_LOG_OWN_NODE=1
EXPOSE 8080
USER 1000:1000
HEALTHCHECK --interval=10s --timeout=5s --start-period=30s --retries=3 CMD ["node", "dist/scripts/health.js"]
# node runs as PID 1 and receives SIGTERM directly, with no shell or npm in between.
ENTRYPOINT ["node", "dist/scripts/serve.js"]
