# The small web server of the demos and stacks. scripts/demo/webapp.sh builds the same from the local
# toolchain.
ARG GO_IMAGE=golang:1.27
FROM ${GO_IMAGE} AS build
WORKDIR /src
COPY main.go .
RUN CGO_ENABLED=0 go build -trimpath -ldflags '-s -w' -o /webapp main.go

FROM scratch
COPY --from=build /webapp /webapp
ENTRYPOINT ["/webapp"]
CMD ["8080"]
