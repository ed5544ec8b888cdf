# An ordinary Compose file: it has no option of triton, and not even restart policies.
version: "3.8"

services:
  db:
    image: blog
    command: sh -ec 'echo secret >/password; exec sh -e /start'
    environment: [POSTGRES_PASSWORD_FILE=/password]
    volumes: ["db:/var/lib/postgresql/data"]

  app: # it also gets an anonymous volume from its image
    image: blog
    command: busybox httpd -f -p 8000 -h /www
    environment: [PGHOST=db, PGUSER=postgres, PGPASSWORD=secret]
    volumes: ["uploads:/uploads"]
    depends_on: [db]

  proxy:
    image: bb:1
    command: busybox nc -ll -p 80 -e busybox nc app 8000
    ports: ["8080:80"]
    depends_on: [app]

volumes:
  db:
  uploads:
