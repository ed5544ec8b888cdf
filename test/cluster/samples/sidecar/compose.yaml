# Binds that are inherited from another service.
services:
  app:
    image: bb:1
    command: sh -c 'echo sidecar >/logs/app'
    volumes: ["../logs:/logs:z"]
  check:
    image: bb:1
    command: cat /logs/app
    volumes_from: ["app:ro"]
    depends_on: {app: {condition: service_completed_successfully}}
