# A caching proxy, configured by a bind in the long syntax, before a built backend.
services:
  backend:
    build: .
  proxy:
    image: bb:1
    command: sh -c 'until wget -qO /tmp/name "$$(cat /etc/upstream)"; do sleep 0.1; done; httpd -f -h /tmp'
    volumes:
      - {type: bind, source: ./upstream, target: /etc/upstream, read_only: true}
    depends_on: [backend]
  check:
    image: bb:1
    command: sh -c 'until wget -qO- http://proxy/name 2>/dev/null; do sleep 0.1; done'
    depends_on: [proxy]
