# The first address for Sentinel clients: slotcast-sentinel:7401. The pods then name each other.
apiVersion: v1
kind: Service
metadata:
  name: slotcast-sentinel
spec:
  selector: { app.kubernetes.io/name: slotcast }
  ports:
    - { name: sentinel, port: 7401, targetPort: sentinel }
