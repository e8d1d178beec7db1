# The SluiceMQ container image; see docs/guides/installation.md. Build it in an unpacked archive:
#
#   docker build -f extras/docker/Dockerfile -t sluicemq .
FROM eclipse-temurin:25-jre
RUN apt-get update && apt-get install -y --no-install-recommends curl && rm -rf /var/lib/apt/lists/*
COPY bin /opt/sluicemq/bin
COPY lib /opt/sluicemq/lib
COPY extras/docker/entrypoint /opt/sluicemq/extras/docker/
COPY LICENSE THIRD-PARTY-NOTICES.md /opt/sluicemq/
COPY conf/sluicemq.yaml /etc/sluicemq/
# The image runs on other processors than the one that builds it, so its AOT cache must hold no machine code.
RUN groupadd --system --gid 990 sluicemq \
    && useradd --system --uid 990 --gid 990 --home-dir /var/lib/sluicemq --shell /usr/sbin/nologin sluicemq \
    && install -d -o sluicemq -g sluicemq /var/lib/sluicemq \
    && ln -s /opt/sluicemq/bin/sluicemq /usr/local/bin/ \
    && JAVA_OPTS='-XX:+UnlockDiagnosticVMOptions -XX:-AOTAdapterCaching' sluicemq aot-cache
USER 990:990
WORKDIR /var/lib/sluicemq
VOLUME /var/lib/sluicemq
EXPOSE 5672 15672
ENV SLUICEMQ_CONFIG=/etc/sluicemq/sluicemq.yaml
ENV SLUICEMQ__DATA=/var/lib/sluicemq SLUICEMQ__LISTENERS__AMQP__HOST=0.0.0.0 SLUICEMQ__HTTP__HOST=0.0.0.0
# The admin socket works with any HTTP port or TLS setting. The start period allows for the recovery of a large journal.
HEALTHCHECK --interval=10s --timeout=10s --start-period=30m \
    CMD curl --fail --silent --show-error --unix-socket "$SLUICEMQ__DATA/admin.sock" http://localhost/health/live
ENTRYPOINT ["/opt/sluicemq/extras/docker/entrypoint"]
CMD ["serve", "--config", "/etc/sluicemq/sluicemq.yaml"]
