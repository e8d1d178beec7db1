# NOT RUN by the build, which has no Kubernetes. Push the image of extras/docker/Dockerfile, set it below, then:
#
#   sh certificates.sh sluicemq-0.sluicemq-nodes sluicemq-1.sluicemq-nodes sluicemq-2.sluicemq-nodes
#   kubectl create secret generic sluicemq-tls --from-file=tls/ca.pem --from-file=tls/node.pem --from-file=tls/node.key
#   kubectl create secret generic sluicemq-admin --from-literal=user=admin --from-literal=password="$(openssl rand -hex 16)"
#   kubectl apply -f kubernetes.yaml
#   kubectl exec sluicemq-0 -- sluicemq cluster init --data /var/lib/sluicemq   # once all pods run
#
# The secret sluicemq-admin holds the first user. It applies only to empty volumes; see docs/guides/installation.md.
apiVersion: v1
kind: ConfigMap
metadata: {name: sluicemq}
data:
  sluicemq.yaml: |
    cluster:
      host: 0.0.0.0
      nodes:
        sluicemq-0: {host: sluicemq-0.sluicemq-nodes}
        sluicemq-1: {host: sluicemq-1.sluicemq-nodes}
        sluicemq-2: {host: sluicemq-2.sluicemq-nodes}
      tls: {certificate: /tls/node.pem, key: /tls/node.key, ca: /tls/ca.pem}
---
apiVersion: v1
kind: Service
metadata: {name: sluicemq-nodes}
spec:
  clusterIP: None
  publishNotReadyAddresses: true   # nodes must find each other to become ready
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
  serviceName: sluicemq-nodes
  replicas: 3
  podManagementPolicy: Parallel   # a node is not ready without a majority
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
            - {name: SLUICEMQ__CLUSTER__NODE, valueFrom: {fieldRef: {fieldPath: metadata.name}}}
            - {name: SLUICEMQ_USER_FILE, value: /admin/user}
            - {name: SLUICEMQ_PASSWORD_FILE, value: /admin/password}
          resources: {limits: {memory: 1Gi}}
          # A node verifies all its files before it opens the HTTP port.
          startupProbe: {httpGet: {path: /health/live, port: 15672}, periodSeconds: 2, failureThreshold: 900}
          livenessProbe: {httpGet: {path: /health/live, port: 15672}, timeoutSeconds: 6}
          readinessProbe: {httpGet: {path: /health/ready, port: 15672}, timeoutSeconds: 6}
          volumeMounts:
            - {name: data, mountPath: /var/lib/sluicemq}
            - {name: config, mountPath: /etc/sluicemq}
            - {name: tls, mountPath: /tls}
            - {name: admin, mountPath: /admin}
      volumes:
        - {name: config, configMap: {name: sluicemq}}
        - {name: tls, secret: {secretName: sluicemq-tls, defaultMode: 0440}}
        - {name: admin, secret: {secretName: sluicemq-admin, defaultMode: 0440}}
  volumeClaimTemplates:
    - metadata: {name: data}
      spec: {accessModes: [ReadWriteOnce], resources: {requests: {storage: 20Gi}}}
