# The operator and the agent in one image: a runtime, src, the production packages, and of MySQL the
# two client programs that the agent runs. The final stage starts from nothing and holds no shell and
# no package manager.
#
#   docker build -f deploy/Dockerfile -t REGISTRY/mysql-operator:0.1.0 .
#   --build-arg MYSQL_IMAGE=...   where mysqladmin and mysqlsh come from: of the newest server series in use, 9.0 or newer
#   --platform linux/amd64        for nodes of another architecture than this machine's; also linux/arm64
#   --build-arg RUNTIME=deno      the same on Deno
ARG NODE_IMAGE=docker.io/library/node:26-slim
ARG DENO_IMAGE=docker.io/denoland/deno:bin-2.9.6
ARG MYSQL_IMAGE=docker.io/library/mysql:9.7.4
ARG RUNTIME=node

FROM ${NODE_IMAGE} AS packages
WORKDIR /app
COPY package.json package-lock.json ./
COPY scripts/node-runtime/package.json scripts/node-runtime/
RUN npm ci --omit=dev --omit=optional --ignore-scripts --no-audit --no-fund \
 && rm -rf node_modules/node-runtime node_modules/.bin node_modules/@types node_modules/undici-types

FROM ${NODE_IMAGE} AS runtime-node
# libatomic comes along: MySQL images may lack it, and nothing but the C library is below it.
RUN mkdir -p /runtime/usr/local/bin /runtime/usr/local/lib \
 && cp "$(command -v node)" /runtime/usr/local/bin/node \
 && ldd /runtime/usr/local/bin/node | awk '/libatomic/ { print $3 }' | xargs -r cp -L -t /runtime/usr/local/lib

FROM ${DENO_IMAGE} AS deno

FROM ${NODE_IMAGE} AS runtime-deno
COPY --from=deno /deno /runtime/usr/local/bin/deno

FROM runtime-${RUNTIME} AS runtime

# One C library serves all programs: the MySQL image's own, which its programs were built for.
FROM ${MYSQL_IMAGE} AS files
USER 0
COPY --from=runtime /runtime /files
COPY deploy/collect-files.sh /collect-files.sh
RUN sh /collect-files.sh /files

FROM ${NODE_IMAGE} AS bill
COPY --from=packages /app /app
COPY --from=files /files/usr/share/sbom/packages /packages
COPY scripts/image/bill.ts /
RUN node /bill.ts /app /packages >/bill.json

FROM scratch AS program
COPY --from=files /files /
COPY --from=bill /bill.json /usr/share/sbom/mysql-operator.spdx.json
COPY --from=packages /app/node_modules /app/node_modules
COPY LICENSE package.json /app/
COPY src /app/src
USER 27:27
WORKDIR /tmp
ENV PATH=/usr/local/bin:/usr/bin HOME=/tmp LD_LIBRARY_PATH=/usr/local/lib
# The Shell starts from what was collected, or there is no image. Left to itself it would create ~/.mysqlsh and a log file there.
ARG MYSQLSH_USER_CONFIG_HOME=/dev
RUN ["/usr/bin/mysqlsh", "--log-file=/dev/null", "--version"]

# Without the cache every start would strip the types from every file again: half a second of CPU. One file that it lacks
# costs 13 MB for the stripper.
FROM program AS program-node
# The flags keep the heap near what is in use; V8's optimising compiler would take 5 MB and save no time. Node.js 22 does not
# know --memory-saver-mode: with it the build ends here. malloc uses zlib's buffers again, and gives larger ones back at once.
ENV NODE_COMPILE_CACHE=/var/cache/node MALLOC_ARENA_MAX=1 MALLOC_MMAP_THRESHOLD_=300000 MALLOC_TRIM_THRESHOLD_=1000000
RUN ["/usr/local/bin/node", "--max-semi-space-size=1", "--memory-saver-mode", "--heap-growing-percent=15", "--no-incremental-marking", "--no-opt", "--import=/app/src/run-operator.ts", "--import=/app/src/run-agent.ts", "--import=/app/src/run-backup.ts", "--import=/app/src/run-offline.ts", "/app/src/main.ts", "--version"]
ENTRYPOINT ["/usr/local/bin/node", "--max-semi-space-size=1", "--memory-saver-mode", "--heap-growing-percent=15", "--no-incremental-marking", "--no-opt", "/app/src/main.ts"]

FROM program AS program-deno
ENV DENO_DIR=/tmp/deno DENO_NO_UPDATE_CHECK=1
COPY deno.json /app/
ENTRYPOINT ["/usr/local/bin/deno", "run", "-A", "--quiet", "/app/src/main.ts"]

FROM program-${RUNTIME}
LABEL org.opencontainers.image.title="mysql-operator" \
      org.opencontainers.image.description="Operator and agent for MySQL InnoDB Clusters" \
      org.opencontainers.image.licenses="Apache-2.0"
