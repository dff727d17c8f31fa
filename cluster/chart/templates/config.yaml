{{- define "slotcast.config" -}}
{{- $cluster := dict "name" "slotcast" "enabled" (not .Values.noSlots.enabled) "shards" (int .Values.shards)
  "replicas_per_shard" (include "slotcast.replicasPerShard" . | int) "join_token_file" "/etc/slotcast/secrets/join-token" -}}
{{- if .Values.noSlots.enabled }}{{ $_ := mergeOverwrite $cluster (dict "shards" 1 "sentinel_port_offset" 400) }}{{ end -}}
{{- if .Values.backup.enabled }}{{ $_ := set $cluster "backup" (dict "age_ms_max" .Values.backup.maxAge) }}{{ end -}}
{{- $node := dict "data_dir" "/var/lib/slotcast/data"
  "resp" (dict "listen" "0.0.0.0:7001")
  "grpc" (dict "listen" "0.0.0.0:7101")
  "peer" (dict "listen" "0.0.0.0:7201" "secret_file" "/etc/slotcast/secrets/peer-secret")
  "admin" (dict "listen" "0.0.0.0:7301")
  "security" (dict "password_file" "/etc/slotcast/secrets/password") -}}
{{- if ne .Values.clusterDomain "cluster.local" }}{{ $_ := set $node.admin "allow_hosts" (printf "*.svc.%s" .Values.clusterDomain) }}{{ end -}}
{{- if .Values.tls.existingSecret -}}
  {{- $_ := set $node "tls" (dict "certificate" "/etc/slotcast/tls/tls.crt" "key" "/etc/slotcast/tls/tls.key" "ca" "/etc/slotcast/tls/ca.crt") -}}
{{- end -}}
{{- mergeOverwrite (dict "cluster" $cluster "node" $node) (deepCopy .Values.config) | toYaml -}}
{{- end -}}
apiVersion: v1
kind: ConfigMap
metadata:
  {{- include "slotcast.metadata" (list . "") | nindent 2 }}
data:
  # What all nodes share (docs/reference/configuration.md). Each pod adds its name and addresses.
  slotcast.yaml: |
    {{- include "slotcast.config" . | nindent 4 }}
  # So many pods have a Service of their own.
  pod-services: {{ include "slotcast.podServices" . | quote }}
  # Only pods of 0.4 read this, and it makes them join.
  founders: "0"
