# Two images, both built from scratch, without a shell or a package manager:
#
#   docker build -f deploy/Dockerfile -t REGISTRY/mysql-operator:VERSION .
#     The full image, for agents and Jobs: the runtime, src, the production packages, MySQL Shell
#     and the MySQL client programs. It can also run the operator.
#   docker build -f deploy/Dockerfile --target operator -t REGISTRY/mysql-operator-minimal:VERSION .
#     The minimal image: the runtime, and only the code that the operator loads.
#
#   --build-arg MYSQL_IMAGE=...   source of the MySQL clients: the newest server series in use, 9.0 or newer
#   --platform linux/amd64        builds for another architecture; linux/arm64 works too
#   --build-arg RUNTIME=deno      uses Deno instead of Node.js
ARG NODE_IMAGE=docker.io/library/node:26-slim
ARG DENO_IMAGE=docker.io/denoland/deno:bin-2.9.11
ARG MYSQL_IMAGE=docker.io/library/mysql:9.7.4.1
ARG RUNTIME=node

FROM ${NODE_IMAGE} AS packages
WORKDIR /app
COPY package.json package-lock.json ./
COPY scripts/node-runtime/package.json scripts/node-runtime/
RUN npm ci --omit=dev --omit=optional --ignore-scripts --no-audit --no-fund \
 && rm -rf node_modules/node-runtime node_modules/.bin node_modules/@types node_modules/undici-types

FROM ${NODE_IMAGE} AS runtime-node
# Copies libatomic too: MySQL images may lack it, and it depends only on the C library.
RUN mkdir -p /runtime/usr/local/bin /runtime/usr/local/lib /runtime/usr/share/sbom \
 && cp "$(command -v node)" /runtime/usr/local/bin/node \
 && ldd /runtime/usr/local/bin/node | awk '/libatomic/ { print $3 }' | xargs -r cp -L -t /runtime/usr/local/lib \
 && if [ -e /runtime/usr/local/lib/libatomic.so.1 ]; then \
      dpkg-query -W libatomic1 | sed 's/:[a-z0-9]*//' | grep . || echo libatomic; \
    fi >/runtime/usr/share/sbom/packages

FROM ${DENO_IMAGE} AS deno

FROM ${NODE_IMAGE} AS runtime-deno
COPY --from=deno /deno /runtime/usr/local/bin/deno

FROM runtime-${RUNTIME} AS runtime

# All programs use the C library of the MySQL image, because the MySQL clients were built for it.
FROM ${MYSQL_IMAGE} AS files
USER 0
COPY --from=runtime /runtime /files
COPY deploy/collect-files.sh /collect-files.sh
RUN sh /collect-files.sh /files

FROM ${NODE_IMAGE} AS bill
COPY --from=packages /app /app
# A copy, not a mount: buildah's layer cache ignores the content of a mount.
COPY --from=files /files /files
COPY scripts/image /app/scripts/image
RUN node /app/scripts/image/bill.ts mysql-operator /app /files >/bill.json

FROM scratch AS program
COPY --from=files /files /
COPY --from=bill /bill.json /usr/share/sbom/mysql-operator.spdx.json
COPY --from=packages /app/node_modules /app/node_modules
COPY LICENSE package.json /app/
COPY src /app/src
USER 27:27
WORKDIR /tmp
ENV PATH=/usr/local/bin:/usr/bin HOME=/tmp LD_LIBRARY_PATH=/usr/local/lib
# Fails the build if MySQL Shell cannot start from the collected files. The two settings keep it
# from creating ~/.mysqlsh and a log file in the image.
ARG MYSQLSH_USER_CONFIG_HOME=/dev
RUN ["/usr/bin/mysqlsh", "--log-file=/dev/null", "--version"]

# The RUN step fills the compile cache. Without it, every start would spend half a second of CPU on
# stripping types, and a single uncached file would load the type stripper (13 MB).
FROM program AS program-node
# Memory settings, each with its measured gain. RUN and ENTRYPOINT need the same flags, or V8
# rejects the cache. The benchmarks read the settings from this file.
#   --max-semi-space-size=1                     17 MB less while parsing a large list
#   --memory-saver-mode with MALLOC_ARENA_MAX   a third less memory with 1,000 Clusters
#   --no-opt                                    5 MB less, at the same speed
# The agent role also disables V8's other compilers (src/main.ts).
ENV NODE_COMPILE_CACHE=/var/cache/node MALLOC_ARENA_MAX=1
RUN ["/usr/local/bin/node", "--max-semi-space-size=1", "--memory-saver-mode", "--no-opt", "--import=/app/src/commands/operator/run.ts", "--import=/app/src/commands/operator/applications.ts", "--import=/app/src/commands/operator/backup.ts", "--import=/app/src/commands/operator/jobs.ts", "--import=/app/src/commands/operator/standby.ts", "--import=/app/src/commands/operator/verify.ts", "--import=/app/src/commands/agent/run.ts", "--import=/app/src/commands/agent/init.ts", "--import=/app/src/commands/backup/run.ts", "--import=/app/src/commands/migration/copy.ts", "--import=/app/src/commands/backup/offline.ts", "--import=/app/src/commands/verify.ts", "/app/src/main.ts", "--version"]
ENTRYPOINT ["/usr/local/bin/node", "--max-semi-space-size=1", "--memory-saver-mode", "--no-opt", "/app/src/main.ts"]

FROM program AS program-deno
ENV DENO_DIR=/tmp/deno DENO_NO_UPDATE_CHECK=1
COPY deno.json /app/
# Jobs write their result to /dev/termination-log, and Deno opens files in /dev only with -A.
ENTRYPOINT ["/usr/local/bin/deno", "run", "-A", "--quiet", "/app/src/main.ts"]

# The minimal image. Its libraries come from NODE_IMAGE, so it needs no MySQL image.
FROM ${NODE_IMAGE} AS operator-runtime
COPY --from=runtime /runtime/usr/local/bin /files/usr/local/bin
COPY deploy/collect-files.sh /collect-files.sh
RUN sh /collect-files.sh --runtime-only /files

FROM packages AS operator-code
COPY --from=operator-runtime /files /files
COPY LICENSE /app/
COPY scripts/image /app/scripts/image
COPY src /app/src
RUN node scripts/image/operator-code.ts /code \
 && node scripts/image/bill.ts mysql-operator-minimal /code /files >/bill.json

# Node.js names the cache's folder after the user, so uid 27 fills it. It then belongs to root.
FROM ${NODE_IMAGE} AS operator-cache
COPY --from=operator-code /code /app
RUN install -d -o 27 -g 27 /var/cache/node
USER 27:27
RUN NODE_COMPILE_CACHE=/var/cache/node node --max-semi-space-size=1 --memory-saver-mode --no-opt --import=/app/src/commands/operator/run.ts --import=/app/src/commands/operator/applications.ts --import=/app/src/commands/operator/backup.ts --import=/app/src/commands/operator/jobs.ts --import=/app/src/commands/operator/standby.ts --import=/app/src/commands/operator/verify.ts /app/src/main.ts --version
USER 0
RUN chown -R 0:0 /var/cache/node && chmod -R u=rwX,go=rX /var/cache/node

FROM scratch AS operator-program
COPY --from=operator-runtime /files /
COPY --from=operator-code /bill.json /usr/share/sbom/mysql-operator.spdx.json
COPY --from=operator-code /code /app
USER 27:27
# With OPERATOR_ONLY, the program refuses the other commands, and never gives this image to agents.
ENV PATH=/usr/local/bin HOME=/tmp OPERATOR_ONLY=true

# The operator may use the network and read files: a kubeconfig and its certificates can be mounted
# anywhere. Node.js reads the compile cache only if it may also write there, which the files' owner
# and mode prevent. --allow-net prints an ExperimentalWarning, which would break the JSON log.
FROM operator-program AS operator-node
COPY --from=operator-cache /var/cache/node /var/cache/node
ENV NODE_COMPILE_CACHE=/var/cache/node MALLOC_ARENA_MAX=1
ENTRYPOINT ["/usr/local/bin/node", "--max-semi-space-size=1", "--memory-saver-mode", "--no-opt", "--permission", "--allow-net", "--allow-fs-read=*", "--allow-fs-write=/var/cache/node", "--disable-warning=ExperimentalWarning", "/app/src/main.ts"]

# DENO_DIR cannot be created, so Deno keeps its caches in memory.
# TLS needs the system permission "ca", which --allow-sys grants only when it has no list.
FROM operator-program AS operator-deno
ENV DENO_DIR=/var/cache/deno DENO_NO_UPDATE_CHECK=1
COPY deno.json /app/
ENTRYPOINT ["/usr/local/bin/deno", "run", "--no-prompt", "--no-remote", "--allow-net", "--allow-read", "--allow-env", "--allow-sys", "--quiet", "/app/src/main.ts"]

FROM operator-${RUNTIME} AS operator
LABEL org.opencontainers.image.title="mysql-operator-minimal" \
      org.opencontainers.image.description="Operator for MySQL InnoDB Clusters, without the agent" \
      org.opencontainers.image.licenses="Apache-2.0"

# The full image comes last, which makes it the default target.
FROM program-${RUNTIME}
LABEL org.opencontainers.image.title="mysql-operator" \
      org.opencontainers.image.description="Operator and agent for MySQL InnoDB Clusters" \
      org.opencontainers.image.licenses="Apache-2.0"
