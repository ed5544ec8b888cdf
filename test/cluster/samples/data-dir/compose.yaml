# A data directory that does not exist yet, filled from init scripts.
services:
  init:
    image: bb:1
    command: sh -c 'cat /initdb.d/* >/data/table'
    volumes: ["./initdb:/initdb.d:ro", "./data:/data"]
  check:
    image: bb:1
    command: cat /project/data/table
    volumes: [".:/project:ro"]
    depends_on: {init: {condition: service_completed_successfully}}
