{{- if and .Values.noSlots.enabled (gt (int .Values.replicas) 1) -}}
# The first address for Sentinel clients. The pods then name each other.
apiVersion: v1
kind: Service
metadata:
  {{- include "slotcast.metadata" (list . "-sentinel") | nindent 2 }}
spec:
  selector: { app.kubernetes.io/name: {{ include "slotcast.name" . }} }
  ports:
    - { name: sentinel, port: 7401, targetPort: sentinel }
{{- end }}
