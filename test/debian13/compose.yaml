# It serves its volume, and takes all the memory that it can once the file /grow exists. It removes
# the file, since it is restarted in the same container.
services:
  web:
    image: shell
    command: sh -c 'httpd -p 8000 -h /data; until [ -e /grow ]; do sleep 2; done; rm /grow; exec tail /dev/zero'
    stop_signal: SIGKILL
    restart: always
    mem_limit: 128m
    ports: ["8080:8000"]
    volumes: ["data:/data"]
volumes:
  data:
