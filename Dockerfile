# Two images, described in docs/install.md and docs/reference/dropin.md:
#
#   docker build -t berth .                          the static binary on an empty image, not root
#   docker build -t berth-dropin --target dropin .   in place of Consul's or registrator's image
#
# and the binary and packages of docs/install.md, which need BuildKit:
#
#   docker build --target dist --output dist .
#
# All need a golang image. `make image` builds the images from the local toolchain instead.
# With BuildKit, --platform linux/arm64 or linux/arm/v7 cross-compiles. Only dropin needs emulation.
ARG GO_IMAGE
# The base of dropin. The classic builder builds that stage for the default target too, so a build
# that names its own golang image needs no other one.
ARG BASE_IMAGE=${GO_IMAGE:-alpine:3.22}
# The classic builder sets neither BUILDPLATFORM nor TARGETARCH. "linux" is the engine's own platform.
FROM --platform=${BUILDPLATFORM:-linux} ${GO_IMAGE:-golang:1.27} AS source
WORKDIR /src
COPY go.mod go.sum ./
RUN go mod download
COPY . .
# Without COMMIT, the commit is the clone's HEAD. Without VERSION, the version is that of internal/version/VERSION.
ARG COMMIT
RUN head=$(sed 's/^ref: //' .git/HEAD 2>/dev/null); \
    case $head in refs/*) head=$(cat ".git/$head" 2>/dev/null || sed -n "s| $head\$||p" .git/packed-refs) ;; esac; \
    echo "${COMMIT:-$head}" >/commit

FROM source AS packages
ARG VERSION
ARG HOMEPAGE
ARG SOURCE_DATE_EPOCH
ARG TARGETARCH
ARG TARGETVARIANT
# The classic builder runs this stage for the images too, and cannot export files. So there it does nothing.
RUN mkdir /dist; [ -n "$TARGETARCH" ] || exit 0; \
    case $TARGETARCH in arm) arch=arm${TARGETVARIANT:-v7} ;; *) arch=$TARGETARCH ;; esac; \
    version=${VERSION:-$(cat internal/version/VERSION)}; \
    VERSION=$version COMMIT=$(cat /commit) ARCH=$arch DIST=/dist scripts/packaging/dist.sh dist \
 && cp "build/stage/$version/$arch/bin/berth" /dist/

FROM scratch AS dist
COPY --from=packages /dist/ /

FROM source AS build
ARG VERSION
ARG TARGETARCH
ARG TARGETVARIANT
RUN case $TARGETARCH/$TARGETVARIANT in arm/v*) variant=GOARM=${TARGETVARIANT#v} ;; amd64/v*) variant=GOAMD64=$TARGETVARIANT ;; esac; \
    env CGO_ENABLED=0 GOARCH=$TARGETARCH $variant go build -trimpath -buildvcs=false -o /out/bin/berth \
      -ldflags "-s -w -X main.version=${VERSION} -X berth/internal/version.commit=$(cat /commit)" ./cmd/berth \
 && CGO_ENABLED=0 go run -trimpath ./internal/host/setcap /out/bin/berth \
 && sh packaging/image/layout.sh default /out/root \
 && mkdir -p /out/data \
 && mkdir -p -m 775 /out/consul/config /out/consul/data

FROM ${BASE_IMAGE} AS dropin
COPY packaging/image/layout.sh /tmp/
# Health checks and script checks written for Consul's image use curl and jq.
RUN if command -v apk; then apk add --no-cache ca-certificates curl jq tzdata; fi \
 && sh /tmp/layout.sh dropin "" \
 && rm /tmp/layout.sh
ARG VERSION=0.7.0
ARG COMMIT
LABEL org.opencontainers.image.title="berth-dropin" \
      org.opencontainers.image.description="berth with the entrypoint of Consul's and registrator's images" \
      org.opencontainers.image.version="${VERSION}" \
      org.opencontainers.image.revision="${COMMIT}" \
      org.opencontainers.image.licenses="Apache-2.0" \
      SERVICE_IGNORE="true"
# The binary has the capability that CONSUL_ALLOW_PRIVILEGED_PORTS asks for in Consul's image.
COPY --from=build /out/bin/ /
VOLUME /consul/data
EXPOSE 8300 8301/udp 8301/tcp 8302/udp 8302/tcp 8500 8600/udp 8600/tcp
# No HEALTHCHECK, as in the images that it replaces: Swarm resolves only the names of healthy
# tasks, so servers that wait for each other would never meet.
ENTRYPOINT ["docker-entrypoint.sh"]
CMD ["agent", "-dev", "-client", "0.0.0.0"]

FROM scratch
# A label cannot be read from a file. A test keeps this default equal to internal/version/VERSION.
ARG VERSION=0.7.0
ARG COMMIT
LABEL org.opencontainers.image.title="berth" \
      org.opencontainers.image.description="Service discovery for Docker hosts: registrator, catalog and DNS in one daemon" \
      org.opencontainers.image.version="${VERSION}" \
      org.opencontainers.image.revision="${COMMIT}" \
      org.opencontainers.image.licenses="Apache-2.0" \
      SERVICE_IGNORE="true"
COPY --from=build /etc/ssl/certs/ca-certificates.crt /etc/ssl/certs/ca-certificates.crt
# A directory, because the classic builder drops the capability for port 53 from a single file.
COPY --from=build /out/bin/ /
COPY --from=build /out/root/ /
COPY --from=build --chown=65532:65532 /out/data /data
# The group is that of the user consul.
COPY --from=build --chown=65532:1000 /out/consul /consul
USER 65532:65532
VOLUME /data
EXPOSE 53/udp 53/tcp 8300 8301/udp 8301/tcp 8302/udp 8302/tcp 8500 8600/udp 8600/tcp
STOPSIGNAL SIGTERM
HEALTHCHECK --interval=5s --timeout=3s --start-period=5s --retries=3 CMD ["/berth", "health"]
ENTRYPOINT ["/berth"]
CMD ["agent", "-data-dir", "/data", "-client", "0.0.0.0"]
