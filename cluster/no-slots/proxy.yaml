# The address of the leader for plain clients: slotcast-leader:6379.
#
# /leader is no readiness probe of the nodes: followers would never be ready, and a rolling update would stop at the first.
apiVersion: v1
kind: Service
metadata:
  name: slotcast-leader
spec:
  selector: { app.kubernetes.io/name: slotcast-proxy }
  ports:
    - { name: resp, port: 6379, targetPort: resp }
---
apiVersion: apps/v1
kind: Deployment
metadata:
  name: slotcast-proxy
spec:
  replicas: 2
  selector:
    matchLabels: { app.kubernetes.io/name: slotcast-proxy }
  template:
    metadata:
      labels: { app.kubernetes.io/name: slotcast-proxy }
    spec:
      enableServiceLinks: false
      automountServiceAccountToken: false
      securityContext:
        runAsNonRoot: true
        runAsUser: 99
        seccompProfile: { type: RuntimeDefault }
      containers:
        - name: haproxy
          image: haproxy:2.8
          env:
            - name: NAMESPACE
              valueFrom: { fieldRef: { fieldPath: metadata.namespace } }
            - { name: LISTEN, value: ":6379" }
            - { name: N1, value: "slotcast-0.slotcast-pods.$(NAMESPACE).svc.cluster.local:7001" }
            - { name: N1_HTTP, value: "7301" }
            - { name: N2, value: "slotcast-1.slotcast-pods.$(NAMESPACE).svc.cluster.local:7001" }
            - { name: N2_HTTP, value: "7301" }
            - { name: N3, value: "slotcast-2.slotcast-pods.$(NAMESPACE).svc.cluster.local:7001" }
            - { name: N3_HTTP, value: "7301" }
          ports:
            - { name: resp, containerPort: 6379 }
          resources:
            requests: { cpu: 100m, memory: 128Mi }
          readinessProbe:
            tcpSocket: { port: resp }
          securityContext:
            allowPrivilegeEscalation: false
            readOnlyRootFilesystem: true
            capabilities: { drop: [ALL] }
          volumeMounts:
            - { name: config, mountPath: /usr/local/etc/haproxy, readOnly: true }
      volumes:
        - { name: config, configMap: { name: slotcast-proxy } }
