# A volume that is first mounted without a bind, and then with one.
services:
  db:
    image: bb:1
    command: sh -c 'echo backup >/db/table'
    volumes: ["db:/db"]
  check:
    image: bb:1
    command: sh -c 'cat /db/table >/backups/table && cat /backups/table'
    volumes: ["db:/db:ro", "./backups:/backups"]
    depends_on: {db: {condition: service_completed_successfully}}
volumes:
  db:
