services:
  artemis:
    image: apache/activemq-artemis:2.44.0
    ports: ["61616:61616", "61613:61613", "8161:8161"]
    environment:
      ARTEMIS_USER: admin
      ARTEMIS_PASSWORD: secret
      EXTRA_ARGS: --http-host 0.0.0.0 --relax-jolokia --no-autotune
    healthcheck:
      test: curl -f http://localhost:8161 && wget -q --spider http://localhost:8161/console/
