{{- if .Values.external.enabled }}
{{- range $ordinal := int .Values.replicas | until }}
{{- $pod := printf "%s-%d" (include "slotcast.name" $) $ordinal }}
---
{{- if eq $ordinal 0 }}
# Each pod has a load balancer, which leads to its listener `external`.
{{- end }}
apiVersion: v1
kind: Service
metadata:
  {{- include "slotcast.metadata" (list $ (printf "-%d" $ordinal)) | nindent 2 }}
  {{- with $.Values.external.annotations }}
  annotations: {{- toYaml . | replace "$(POD)" $pod | nindent 4 }}
  {{- end }}
spec:
  type: LoadBalancer
  # Turn on TLS before you admit networks that you do not trust.
  loadBalancerSourceRanges: {{ toJson $.Values.external.sourceRanges }}
  # A pod may still lead shards while it is not ready.
  publishNotReadyAddresses: true
  selector: { statefulset.kubernetes.io/pod-name: {{ $pod }} }
  ports:
    - { name: resp, port: 7001, targetPort: 17001 }
    - { name: grpc, port: 7101, targetPort: 17101 }
    - { name: http, port: 7301, targetPort: 17301 }
    {{- if $.Values.noSlots.enabled }}
    - { name: sentinel, port: 7401, targetPort: 17401 }
    {{- end }}
    {{- with (include "slotcast.ports" $ | fromJson).replica }}
    - { name: replica, port: {{ . }}, targetPort: {{ add . 10000 }} }
    {{- end }}
{{- end }}
{{- end }}
