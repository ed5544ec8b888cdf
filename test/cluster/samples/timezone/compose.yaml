# The host's time zone, which ties a container to no node.
services:
  check:
    image: bb:1
    command: sh -c '[ -s /etc/localtime ] && [ -s /etc/timezone ] && echo timezone'
    environment: ["constraint:node==n1"]
    volumes: ["/etc/localtime:/etc/localtime:ro", "/etc/timezone:/etc/timezone:ro"]
