FROM busybox
COPY index.html /site/
CMD ["httpd", "-f", "-h", "/site"]
