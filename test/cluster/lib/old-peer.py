"""Usage: old-peer.py DIRECTORY

Accepts every link at port 2377, as a node before 0.9.0 does, with the directory's node certificate.
"""
import http.server
import ssl
import sys


class Handler(http.server.BaseHTTPRequestHandler):
    protocol_version = "HTTP/1.1"

    def do_POST(self):
        self.send_response(101)
        self.send_header("Connection", "Upgrade")
        self.send_header("Upgrade", "tcp")
        self.end_headers()

    def log_message(self, *_):
        pass


context = ssl.SSLContext(ssl.PROTOCOL_TLS_SERVER)
context.load_cert_chain(f"{sys.argv[1]}/cert.pem", f"{sys.argv[1]}/key.pem")
server = http.server.ThreadingHTTPServer(("", 2377), Handler)
server.socket = context.wrap_socket(server.socket, server_side=True)
server.serve_forever()
