{{- define "slotcast.proxyConfig" -}}
{{ .Files.Get "haproxy.cfg" | trim }}
{{- range $ordinal := untilStep 3 (max .Values.podServices .Values.replicas | int) 1 }}
  server n{{ add1 $ordinal }} {{ include "slotcast.name" $ }}-pod-{{ $ordinal }}.{{ $.Release.Namespace }}.svc.{{ $.Values.clusterDomain }}:7001 check port 7301
{{- end }}
{{- end -}}
{{- if include "slotcast.hasProxy" . -}}
apiVersion: v1
kind: ConfigMap
metadata:
  {{- include "slotcast.metadata" (list . "-proxy") | nindent 2 }}
data:
  haproxy.cfg: |
    {{- include "slotcast.proxyConfig" . | nindent 4 }}
{{ end }}
