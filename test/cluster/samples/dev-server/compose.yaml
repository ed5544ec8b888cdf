# Sources over the image's, with an anonymous volume that keeps its modules.
services:
  check:
    build: .
    command: sh main.sh
    volumes: ["./src:/app:cached", "/app/modules"]
