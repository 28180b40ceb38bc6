# The images of quorumkit: `node` with etcd and Weaviate, and `load-balancer` with nginx. `npx quorumkit images` makes both; it puts
# together what they are built from (toolchain/image/context.ts) and runs, for each of them:
#
#   docker build --target node -t quorumkit/node:0.3.0 dist/image
#
# Both run as an account without rights, on a read-only root. The node needs a config at /etc/quorumkit/node.yaml and a
# volume at the data directory which that names. A coordinator, for example:
#
#   docker run --read-only --tmpfs /tmp --cap-drop ALL --security-opt no-new-privileges \
#     -v "$PWD/node.yaml:/etc/quorumkit/node.yaml:ro" -v orders-data:/var/lib/coordinator -p 127.0.0.1:8080:8080 \
#     quorumkit/node:0.3.0
#
# Both are reproducible: the same context on the same base gives the same layers. Files are put together in folders of
# earlier stages, where they get fixed owners, modes and times, and an image is made of nothing but those folders. The
# layers of Debian change with the packages of the base, and those of nginx with what Debian's archive has; to keep both,
# name the base by its digest, and an archive of one day: --build-arg BASE=debian@sha256:… --build-arg SNAPSHOT=20260901T000000Z
ARG BASE=debian:trixie-slim

# What changes seldom: Debian, Node.js, etcd and the cluster engines, a layer each.
FROM ${BASE} AS system
COPY bin /build/bin
COPY engines /build/engines
COPY scripts /build/scripts
# setpriv lets etcd end with its node. There is no useradd in here because it writes the day into /etc/shadow.
RUN layer=/build/layers/debian \
 && /build/bin/node /build/scripts/make-root.ts --into $layer --package base-files --package libc-bin --package dash \
      --package coreutils --program /usr/bin/setpriv --program /build/bin/node --program /build/bin/etcd \
 && sh /build/scripts/finish-root.sh $layer
RUN install -D --mode=0755 /build/bin/node /build/layers/node/usr/local/bin/node \
 && for name in etcd etcdctl etcdutl; do \
      install -D --mode=0755 "/build/bin/$name" "/build/layers/etcd/usr/local/bin/$name"; \
    done \
 && install -D --mode=0755 --target-directory=/build/layers/engines/usr/local/bin /build/engines/* \
 && sh /build/scripts/fix-times.sh 0 /build/layers

# What changes with each version of the program.
FROM system AS application
ARG IMAGE=quorumkit/node
ARG VERSION=0.0.0
ARG SOURCE_DATE_EPOCH=0
COPY runtime /build/runtime
COPY node.json /build/node.json
COPY data-directories /build/data-directories
# A new volume inherits owner and mode from its mount point, so the image has the node's data and backup directories, and
# those that workloads declare (toolchain/release/image-parts.ts). They are world-writable like /tmp, because the container
# may run as a different user (the owner of a mounted config file). A volume elsewhere must already belong to the node's user.
RUN layer=/build/layers/application \
 && sh /build/scripts/install-runtime.sh /build/runtime $layer \
 && for data in /var/lib/quorumkit /var/lib/quorumkit-backups $(cat /build/data-directories); do \
      install --directory --owner=10001 --group=10001 --mode=1777 "$layer$data"; \
    done \
 && /build/bin/node /build/scripts/sbom/write.ts --image "$IMAGE" --version "$VERSION" --known /build/node.json \
      --system /build/layers/debian --into $layer \
 && sh /build/scripts/fix-times.sh "$SOURCE_DATE_EPOCH" $layer

FROM scratch AS node
ARG VERSION=0.0.0
LABEL org.opencontainers.image.title="quorumkit node" \
      org.opencontainers.image.version="${VERSION}" \
      org.opencontainers.image.licenses="Apache-2.0"
COPY --from=system /build/layers/debian/ /
COPY --from=system /build/layers/node/ /
COPY --from=system /build/layers/etcd/ /
COPY --from=system /build/layers/engines/ /
COPY --from=application /build/layers/application/ /
ENV PATH=/usr/local/bin:/usr/bin:/bin NODE_ENV=production
USER 10001:10001
WORKDIR /
EXPOSE 8080 9090
STOPSIGNAL SIGTERM
# PORT is the node's own variable, and wins over its config. Where the config has another port or TLS, give the
# container a health check of its own, as @quorumkit/components does.
HEALTHCHECK --interval=10s --timeout=5s --start-period=30s --retries=3 \
  CMD ["node", "-e", "fetch(`http://127.0.0.1:${process.env.PORT ?? 8080}/api/v1/health`).then((answer) => process.exit(answer.ok ? 0 : 1), () => process.exit(1))"]
ENTRYPOINT ["quorumkit-node"]
CMD ["start", "--config", "/etc/quorumkit/node.yaml"]

# Debian's nginx; this is the only stage that needs the network.
FROM ${BASE} AS load-balancer-system
ARG SNAPSHOT=
RUN if [ -n "$SNAPSHOT" ]; then \
      rm -f /etc/apt/sources.list.d/*; \
      for suite in "debian/$SNAPSHOT trixie" "debian-security/$SNAPSHOT trixie-security"; do \
        echo "deb [check-valid-until=no] http://snapshot.debian.org/archive/$suite main"; \
      done > /etc/apt/sources.list; \
    fi \
 && apt-get -qq update \
 && DEBIAN_FRONTEND=noninteractive apt-get -qq install --yes --no-install-recommends nginx
COPY bin/node /build/bin/node
COPY scripts /build/scripts
RUN layer=/build/layers/debian \
 && /build/bin/node /build/scripts/make-root.ts --into $layer --package base-files --package libc-bin --package dash \
      --package coreutils --package nginx --package nginx-common --program /build/bin/node \
 && sh /build/scripts/finish-root.sh $layer \
 && sh /build/scripts/fix-times.sh 0 $layer

FROM load-balancer-system AS load-balancer-application
ARG IMAGE=quorumkit/load-balancer
ARG VERSION=0.0.0
ARG SOURCE_DATE_EPOCH=0
COPY runtime /build/runtime
COPY load-balancer.json /build/load-balancer.json
# A tmpfs over /run/quorumkit is root's, with the mode of what it covers.
RUN layer=/build/layers/application \
 && sh /build/scripts/install-runtime.sh /build/runtime $layer \
 && install --directory --owner=10001 --group=10001 --mode=0755 $layer/etc/nginx/quorumkit \
 && install --directory --owner=10001 --group=10001 --mode=1777 $layer/run/quorumkit \
 && /build/bin/node /build/scripts/sbom/write.ts --image "$IMAGE" --version "$VERSION" \
      --known /build/load-balancer.json --system /build/layers/debian --into $layer \
 && sh /build/scripts/fix-times.sh "$SOURCE_DATE_EPOCH" $layer

FROM scratch AS load-balancer
ARG VERSION=0.0.0
LABEL org.opencontainers.image.title="quorumkit load balancer" \
      org.opencontainers.image.version="${VERSION}" \
      org.opencontainers.image.licenses="Apache-2.0"
COPY --from=load-balancer-system /build/layers/debian/ /
COPY --from=system /build/layers/node/ /
COPY --from=load-balancer-application /build/layers/application/ /
ENV PATH=/usr/local/bin:/usr/sbin:/usr/bin:/bin NODE_ENV=production
USER 10001:10001
WORKDIR /
EXPOSE 80 443 9101
STOPSIGNAL SIGTERM
HEALTHCHECK --interval=10s --timeout=5s --start-period=10s --retries=3 \
  CMD ["node", "-e", "fetch(`http://127.0.0.1:9101/metrics`).then((answer) => process.exit(answer.ok ? 0 : 1), () => process.exit(1))"]
ENTRYPOINT ["quorumkit-node"]
CMD ["balance", "--config", "/etc/quorumkit/balancer.yaml"]
