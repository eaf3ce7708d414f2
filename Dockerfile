# berth on an empty image: the static binary, certificates of the public authorities, nothing else.
# `docker build -t berth .` needs a golang image; `make image` builds the same from the local
# toolchain, for machines that can pull nothing.
ARG GO_IMAGE=golang:1.26
FROM ${GO_IMAGE} AS build
WORKDIR /src
COPY go.mod go.sum ./
RUN go mod download
COPY . .
# Without these, the version is that of internal/version/VERSION and the commit is the clone's HEAD.
ARG VERSION
ARG COMMIT
RUN head=$(sed 's/^ref: //' .git/HEAD 2>/dev/null); \
    case $head in refs/*) head=$(cat ".git/$head" 2>/dev/null || sed -n "s| $head\$||p" .git/packed-refs) ;; esac; \
    CGO_ENABLED=0 go build -trimpath -buildvcs=false -o /out/bin/berth \
      -ldflags "-s -w -X main.version=${VERSION} -X berth/internal/version.commit=${COMMIT:-$head}" ./cmd/berth \
 && CGO_ENABLED=0 go run -trimpath ./internal/setcap /out/bin/berth \
 && mkdir -p /out/data

FROM scratch
# A label cannot be read from a file. A test keeps this default equal to internal/version/VERSION.
ARG VERSION=0.2.0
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
COPY --from=build --chown=65532:65532 /out/data /data
USER 65532:65532
VOLUME /data
EXPOSE 53/udp 53/tcp 8300 8301/udp 8301/tcp 8302/udp 8302/tcp 8500 8600/udp 8600/tcp
STOPSIGNAL SIGTERM
HEALTHCHECK --interval=5s --timeout=3s --start-period=5s --retries=3 CMD ["/berth", "health"]
ENTRYPOINT ["/berth"]
CMD ["agent", "-data-dir", "/data", "-client", "0.0.0.0"]
