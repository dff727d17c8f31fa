{{- if include "slotcast.hasProxy" . -}}
{{- $name := include "slotcast.name" . -}}
# The address of the leader, for plain clients.
#
# /leader is no readiness probe of the nodes: followers would never be ready, and a rolling update would stop at the first.
apiVersion: v1
kind: Service
metadata:
  {{- include "slotcast.metadata" (list . "-leader") | nindent 2 }}
spec:
  selector: { app.kubernetes.io/name: {{ $name }}-proxy }
  ports:
    - { name: resp, port: 6379, targetPort: resp }
---
apiVersion: apps/v1
kind: Deployment
metadata:
  {{- include "slotcast.metadata" (list . "-proxy") | nindent 2 }}
spec:
  replicas: {{ .Values.noSlots.proxy.replicas }}
  selector:
    matchLabels: { app.kubernetes.io/name: {{ $name }}-proxy }
  template:
    metadata:
      labels: { app.kubernetes.io/name: {{ $name }}-proxy }
      annotations:
        checksum/config: {{ include "slotcast.proxyConfig" . | sha256sum }}
    spec:
      automountServiceAccountToken: false
      {{- include "slotcast.pod" . | nindent 6 }}
      securityContext:
        runAsNonRoot: true
        runAsUser: 99
        seccompProfile: { type: RuntimeDefault }
      containers:
        - name: haproxy
          image: {{ quote .Values.noSlots.proxy.image }}
          env:
            - name: NAMESPACE
              valueFrom: { fieldRef: { fieldPath: metadata.namespace } }
            - { name: LISTEN, value: ":6379" }
            {{- range $ordinal := until 3 }}
            - { name: N{{ add1 $ordinal }}, value: "{{ $name }}-pod-{{ $ordinal }}.$(NAMESPACE).svc.{{ $.Values.clusterDomain }}:7001" }
            - { name: N{{ add1 $ordinal }}_HTTP, value: "7301" }
            {{- end }}
          ports:
            - { name: resp, containerPort: 6379 }
          resources: {{- toYaml .Values.noSlots.proxy.resources | nindent 12 }}
          readinessProbe:
            tcpSocket: { port: resp }
          {{- include "slotcast.containerSecurity" . | nindent 10 }}
          volumeMounts:
            - { name: config, mountPath: /usr/local/etc/haproxy, readOnly: true }
      volumes:
        - { name: config, configMap: { name: {{ $name }}-proxy } }
{{- end }}
