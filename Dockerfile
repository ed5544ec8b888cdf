# Runs `make laptop` on any machine that has Docker. The result is a folder, not an image:
#
#     docker build -o build/laptop .                                # Linux, WSL
#     docker build -o build/laptop --build-arg MAC=$(uname -m) .    # macOS
#     sh build/laptop/install.sh

# It fetches GCC, and zig for the client for macOS.
FROM mambaorg/micromamba:2.0.5 AS micromamba

FROM debian:13 AS build
COPY --from=micromamba /bin/micromamba /usr/local/bin/
WORKDIR /src
COPY packaging/deps packaging/
RUN packaging/deps build cross
COPY . .
ARG MAC
RUN make laptop MAC="$MAC"

FROM scratch
COPY --from=build /src/build/laptop /
