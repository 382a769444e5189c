# syntax=docker/dockerfile:1
# An image of one static binary, for docker, podman and buildah:
#
#   docker build -f deploy/Dockerfile -t trivet \
#     --build-arg VERSION=0.1.0 --build-arg COMMIT=$(git rev-parse --short=12 HEAD) --build-arg DATE=$(git log -1 --format=%cI) .
#
# and for both architectures, `docker buildx build --platform linux/amd64,linux/arm64` with the same arguments.
#
# From a prebuilt binary, without a network:
#
#   mkdir -p deploy/prebuilt/amd64/data
#   install -D -m 644 /etc/ssl/certs/ca-certificates.crt deploy/prebuilt/amd64/etc/ssl/certs/ca-certificates.crt
#   CGO_ENABLED=0 GOARCH=amd64 go build -trimpath -o deploy/prebuilt/amd64/trivet ./cmd/trivet
#   buildah build --build-arg PROGRAM=prebuilt -f deploy/Dockerfile -t trivet .
#
# deploy/image.sh needs none of these tools, and its output is reproducible.
ARG PROGRAM=build
ARG GO_VERSION=1.27.5

FROM scratch AS prebuilt
ARG TARGETARCH
COPY deploy/prebuilt/${TARGETARCH}/ /root-fs/

FROM --platform=${BUILDPLATFORM:-linux/amd64} docker.io/library/golang:${GO_VERSION}-alpine AS build
WORKDIR /src
COPY go.mod go.sum ./
RUN go mod download
COPY . .
ARG TARGETOS=linux
ARG TARGETARCH
ARG VERSION
ARG COMMIT
ARG DATE
RUN CGO_ENABLED=0 GOOS=$TARGETOS GOARCH=$TARGETARCH go build -trimpath -buildvcs=false \
    -ldflags "-s -w -buildid= -X main.version=$VERSION -X main.commit=$COMMIT -X main.date=$DATE" \
    -o /root-fs/trivet ./cmd/trivet
# CA certificates, to verify an S3 store.
RUN install -D /etc/ssl/certs/ca-certificates.crt /root-fs/etc/ssl/certs/ca-certificates.crt && mkdir /root-fs/data

FROM ${PROGRAM} AS program

FROM scratch
COPY --from=program /root-fs/trivet /trivet
COPY --from=program /root-fs/etc /etc
# --chown applies to /data only if this step creates it.
COPY --from=program --chown=65532:65532 /root-fs/data /data
USER 65532:65532
VOLUME /data
EXPOSE 6379 31337 8379 7379 7946/tcp 7946/udp
ENV TRIVET_DATA=/data TRIVET_REDIS=:6379 TRIVET_CLASSIC=:31337 TRIVET_HTTP=:8379 TRIVET_PEER=:7379 TRIVET_GOSSIP=:7946
ENTRYPOINT ["/trivet"]
CMD ["serve"]
