FROM bb:1
RUN echo proxy >/tmp/name
CMD ["httpd", "-f", "-h", "/tmp"]
