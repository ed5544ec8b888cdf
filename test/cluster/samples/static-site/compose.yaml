# A web server with its pages and one configuration file.
services:
  web:
    image: bb:1
    command: httpd -f -c /etc/httpd.conf
    volumes: ["./html:/site:ro", "./httpd.conf:/etc/httpd.conf:ro"]
  check:
    image: bb:1
    command: sh -c 'until wget -qO- http://web/ 2>/dev/null; do sleep 0.1; done'
    depends_on: [web]
