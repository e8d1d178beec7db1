# NOT RUN by the build, which has no Kubernetes. Push the image of extras/docker/Dockerfile, set it below, then:
#
#   kubectl create secret generic sluicemq-shards --from-literal=secret="$(openssl rand -hex 32)" \
#       --from-file=ca.pem --from-file=certificate.pem --from-file=key.pem
#   kubectl create secret generic sluicemq-admin --from-literal=user=admin --from-literal=password="$(openssl rand -hex 16)"
#   kubectl apply -f kubernetes.yaml
#
# The secret sluicemq-admin holds the first user. It applies only to empty volumes; see docs/guides/installation.md.
# Each pod is one shard with one copy of its messages. To replicate a shard, make it a StatefulSet like that of
# examples/cluster, and list its three pods in its urls. The certificate must name the host of every member's URL.
#
# To add a shard, add it to the members, apply the file, wait until the pods see the new ConfigMap, and then:
#
#   kubectl exec sluicemq-0 -- sluicemq reload --data /var/lib/sluicemq
#   kubectl scale statefulset sluicemq --replicas 4
#
# To remove the last shard, drain it, remove it from the members, reload and scale down:
#
#   kubectl exec sluicemq-0 -- sluicemq shard drain sluicemq-3 --data /var/lib/sluicemq
apiVersion: v1
kind: ConfigMap
metadata: {name: sluicemq}
data:
  sluicemq.yaml: |
    listeners:
      amqp: {host: 0.0.0.0, port: 5672}
      shards: {host: 0.0.0.0, port: 5671, tls: {certificate: /shards/certificate.pem, key: /shards/key.pem}}
    shards:
      tls: {ca: /shards/ca.pem}
      secret-file: /shards/secret
      # Clients are told these addresses. For clients outside this namespace, add client-urls to each member.
      members:
        - {name: sluicemq-0, urls: ["amqps://sluicemq-0.sluicemq-shards:5671"]}
        - {name: sluicemq-1, urls: ["amqps://sluicemq-1.sluicemq-shards:5671"]}
        - {name: sluicemq-2, urls: ["amqps://sluicemq-2.sluicemq-shards:5671"]}
---
apiVersion: v1
kind: Service
metadata: {name: sluicemq-shards}
spec:
  clusterIP: None
  publishNotReadyAddresses: true   # a new or draining shard is not ready, but the others must reach it
  selector: {app: sluicemq}
---
apiVersion: v1
kind: Service
metadata: {name: sluicemq}
spec:
  selector: {app: sluicemq}
  ports: [{name: amqp, port: 5672}, {name: http, port: 15672}]
---
apiVersion: policy/v1
kind: PodDisruptionBudget
metadata: {name: sluicemq}
spec:
  maxUnavailable: 1
  selector: {matchLabels: {app: sluicemq}}
---
apiVersion: apps/v1
kind: StatefulSet
metadata: {name: sluicemq}
spec:
  serviceName: sluicemq-shards
  replicas: 3
  podManagementPolicy: Parallel   # the first start waits for all members
  selector: {matchLabels: {app: sluicemq}}
  template:
    metadata: {labels: {app: sluicemq}}
    spec:
      enableServiceLinks: false
      securityContext: {runAsUser: 990, fsGroup: 990, fsGroupChangePolicy: OnRootMismatch}
      affinity:
        podAntiAffinity:
          requiredDuringSchedulingIgnoredDuringExecution:
            - {topologyKey: kubernetes.io/hostname, labelSelector: {matchLabels: {app: sluicemq}}}
      containers:
        - name: sluicemq
          image: sluicemq
          env:
            - {name: SLUICEMQ__SHARDS__NAME, valueFrom: {fieldRef: {fieldPath: metadata.name}}}
            - {name: SLUICEMQ_USER_FILE, value: /admin/user}
            - {name: SLUICEMQ_PASSWORD_FILE, value: /admin/password}
          resources: {limits: {memory: 1Gi}}
          # A shard recovers its journal before it opens the HTTP port.
          startupProbe: {httpGet: {path: /health/live, port: 15672}, periodSeconds: 2, failureThreshold: 900}
          livenessProbe: {httpGet: {path: /health/live, port: 15672}, timeoutSeconds: 6}
          readinessProbe: {httpGet: {path: /health/ready, port: 15672}, timeoutSeconds: 6}
          volumeMounts:
            - {name: data, mountPath: /var/lib/sluicemq}
            - {name: config, mountPath: /etc/sluicemq}
            - {name: shards, mountPath: /shards}
            - {name: admin, mountPath: /admin}
      volumes:
        - {name: config, configMap: {name: sluicemq}}
        - {name: shards, secret: {secretName: sluicemq-shards, defaultMode: 0440}}
        - {name: admin, secret: {secretName: sluicemq-admin, defaultMode: 0440}}
  volumeClaimTemplates:
    - metadata: {name: data}
      spec: {accessModes: [ReadWriteOnce], resources: {requests: {storage: 20Gi}}}
