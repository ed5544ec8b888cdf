services:
  agent:
    image: fluent/fluent-bit
    volumes: ["state:/state"]
    deploy: {mode: global}
volumes:
  state:
    driver_opts: {scope: node}
