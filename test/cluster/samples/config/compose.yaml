# A configuration from a file, on a read-only root.
services:
  check:
    image: bb:1
    read_only: true
    command: cat /etc/app.ini
    configs: [{source: app, target: /etc/app.ini}]
configs:
  app: {file: ./settings.ini}
