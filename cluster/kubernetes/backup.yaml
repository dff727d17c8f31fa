# The backup agent, with a store in S3. To run it, see docs/kubernetes.md.
apiVersion: apps/v1
kind: Deployment
metadata:
  name: slotcast-backup
spec:
  replicas: 1
  # With --single-agent, two agents must never run at once.
  strategy: { type: Recreate }
  selector:
    matchLabels: { app.kubernetes.io/name: slotcast-backup }
  template:
    metadata:
      labels: { app.kubernetes.io/name: slotcast-backup }
    spec:
      enableServiceLinks: false
      automountServiceAccountToken: false
      securityContext:
        runAsNonRoot: true
        runAsUser: 1000
        runAsGroup: 1000
        fsGroup: 1000
        fsGroupChangePolicy: OnRootMismatch
        seccompProfile: { type: RuntimeDefault }
      containers:
        - name: agent
          image: slotcast
          # For another server than Amazon's, add --s3-endpoint.
          args: [backup, run, "s3://acme/broker", --metrics, "0.0.0.0:7501"]
          env:
            - { name: AWS_REGION, value: us-east-1 }
            - name: NAMESPACE
              valueFrom: { fieldRef: { fieldPath: metadata.namespace } }
            # Pods and not the service, since the agent takes an address for one node.
            - name: SLOTCAST_ADDRESS
              value: >-
                slotcast-0.slotcast-pods.$(NAMESPACE).svc:7101,
                slotcast-1.slotcast-pods.$(NAMESPACE).svc:7101,
                slotcast-2.slotcast-pods.$(NAMESPACE).svc:7101
            - { name: SLOTCAST_PASSWORD_FILE, value: /etc/slotcast/secrets/password }
          # AWS_ACCESS_KEY_ID and AWS_SECRET_ACCESS_KEY.
          envFrom:
            - secretRef: { name: slotcast-backup }
          ports:
            - { name: metrics, containerPort: 7501 }
          # The daily verification needs the memory of the largest shard.
          resources:
            requests: { cpu: 250m, memory: 512Mi }
            limits: { memory: 2Gi }
          livenessProbe:
            httpGet: { path: /metrics, port: metrics }
            timeoutSeconds: 5
            failureThreshold: 6
          securityContext:
            allowPrivilegeEscalation: false
            readOnlyRootFilesystem: true
            capabilities: { drop: [ALL] }
          volumeMounts:
            - { name: secrets, mountPath: /etc/slotcast/secrets, readOnly: true }
            - { name: tmp, mountPath: /tmp }
      volumes:
        # Without the secrets of the nodes. 288 is 0440.
        - name: secrets
          secret: { secretName: slotcast, defaultMode: 288, items: [{ key: password, path: password }] }
        - { name: tmp, emptyDir: {} }
