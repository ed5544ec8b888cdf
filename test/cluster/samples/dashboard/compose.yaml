# The API socket, which ties a container to no node.
services:
  check:
    image: bb:1
    command: sh -c '[ -S /var/run/docker.sock ] && echo dashboard'
    environment: ["constraint:node==n1"]
    volumes: ["/var/run/docker.sock:/var/run/docker.sock"]
