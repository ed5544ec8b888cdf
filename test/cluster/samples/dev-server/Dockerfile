FROM bb:1
WORKDIR /app/modules
RUN --mount=type=cache,target=/cache echo server >/cache/name && cp /cache/name .
WORKDIR /app
