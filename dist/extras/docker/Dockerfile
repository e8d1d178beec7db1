# SluiceMQ container image. Run `mvn package` in a checkout, then:
#
#   docker build -f dist/extras/docker/Dockerfile -t sluicemq .
#   docker run -p 5672:5672 -v sluicemq:/var/lib/sluicemq -v ./sluicemq.yaml:/etc/sluicemq/sluicemq.yaml:ro sluicemq
#
# Override configuration keys with -e SLUICEMQ__LIMITS__HEARTBEAT=30s. The heap uses half of the --memory limit.
FROM eclipse-temurin:25-jre
ADD dist/target/sluicemq-*.tar.gz /opt/
RUN mv /opt/sluicemq-* /opt/sluicemq \
    && groupadd --system --gid 990 sluicemq \
    && useradd --system --uid 990 --gid 990 --home-dir /var/lib/sluicemq --shell /usr/sbin/nologin sluicemq \
    && mkdir -p /etc/sluicemq /var/lib/sluicemq \
    && cp /opt/sluicemq/conf/sluicemq.yaml /etc/sluicemq/ \
    && chown sluicemq:sluicemq /var/lib/sluicemq \
    && /opt/sluicemq/bin/sluicemq aot-cache
USER sluicemq
WORKDIR /var/lib/sluicemq
VOLUME /var/lib/sluicemq
EXPOSE 5672
# The default user guest is restricted to loopback, so configure users for clients outside the container.
ENV SLUICEMQ__LISTENERS__AMQP__HOST=0.0.0.0
ENTRYPOINT ["/opt/sluicemq/bin/sluicemq"]
CMD ["serve", "--config", "/etc/sluicemq/sluicemq.yaml", "--data", "/var/lib/sluicemq"]
