{{- if .Values.metrics.enabled -}}
{{- $name := include "slotcast.name" . -}}
{{- $cluster := printf "%s/%s" .Release.Namespace $name -}}
apiVersion: monitoring.coreos.com/v1
kind: PodMonitor
metadata:
  {{- include "slotcast.metadata" (list . "" .Values.metrics.labels) | nindent 2 }}
spec:
  selector:
    matchLabels: { app.kubernetes.io/name: {{ $name }} }
  podMetricsEndpoints:
    - port: http
      interval: {{ .Values.metrics.interval }}
      {{- with .Values.metrics.existingSecret }}
      basicAuth:
        username: { name: {{ quote . }}, key: username }
        password: { name: {{ quote . }}, key: password }
      {{- else }}
      authorization:
        credentials: { name: {{ include "slotcast.passwordSecret" . | quote }}, key: {{ include "slotcast.passwordKey" . | quote }} }
      {{- end }}
      {{- with .Values.tls.existingSecret }}
      scheme: https
      tlsConfig:
        serverName: {{ $name }}.{{ $.Release.Namespace }}.svc
        ca: { secret: { name: {{ quote . }}, key: ca.crt } }
        {{- if include "slotcast.needsClientCertificate" $ }}
        cert: { secret: { name: {{ quote . }}, key: tls.crt } }
        keySecret: { name: {{ quote . }}, key: tls.key }
        {{- end }}
      {{- end }}
      # The alerts need these labels (docs/monitoring.md).
      relabelings:
        - { action: replace, targetLabel: job, replacement: slotcast }
        - { action: replace, targetLabel: cluster, replacement: {{ quote $cluster }} }
        - { action: replace, targetLabel: instance, sourceLabels: [__meta_kubernetes_pod_name] }
{{- range $tool := list "backup" "outbox" }}
{{- if (get $.Values $tool).enabled }}
---
apiVersion: monitoring.coreos.com/v1
kind: PodMonitor
metadata:
  {{- include "slotcast.metadata" (list $ (printf "-%s" $tool) $.Values.metrics.labels) | nindent 2 }}
spec:
  selector:
    matchLabels: { app.kubernetes.io/name: {{ $name }}-{{ $tool }} }
  podMetricsEndpoints:
    - port: metrics
      interval: {{ $.Values.metrics.interval }}
      relabelings:
        - { action: replace, targetLabel: job, replacement: slotcast-{{ $tool }} }
        - { action: replace, targetLabel: cluster, replacement: {{ quote $cluster }} }
{{- end }}
{{- end }}
{{- with .Values.metrics.rules }}
---
apiVersion: monitoring.coreos.com/v1
kind: PrometheusRule
metadata:
  {{- include "slotcast.metadata" (list $ "" $.Values.metrics.labels) | nindent 2 }}
spec: {{- fromYaml . | toYaml | nindent 2 }}
{{- end }}
{{- end }}
