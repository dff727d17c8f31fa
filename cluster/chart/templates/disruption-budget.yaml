# A shard with three replicas can miss one.
apiVersion: policy/v1
kind: PodDisruptionBudget
metadata:
  {{- include "slotcast.metadata" (list . "") | nindent 2 }}
spec:
  maxUnavailable: 1
  selector:
    matchLabels: { app.kubernetes.io/name: {{ include "slotcast.name" . }} }
