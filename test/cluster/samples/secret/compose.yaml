# A database with a named volume and a password from a file.
services:
  check:
    image: bb:1
    user: "999"
    command: cat /run/secrets/db-password
    secrets: [db-password]
    volumes: ["db-data:/var/lib/db"]
volumes:
  db-data:
secrets:
  db-password: {file: db/password.txt}
