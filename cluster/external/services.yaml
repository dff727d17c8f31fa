# A load balancer for each pod, which leads to its listener `external`. Add one before you add a pod.
apiVersion: v1
kind: Service
metadata:
  name: slotcast-0
spec:
  type: LoadBalancer
  # Private networks only. Turn on TLS before you admit others.
  loadBalancerSourceRanges: [10.0.0.0/8, 172.16.0.0/12, 192.168.0.0/16]
  # A pod may still lead shards while it is not ready.
  publishNotReadyAddresses: true
  selector: { statefulset.kubernetes.io/pod-name: slotcast-0 }
  ports:
    - { name: resp, port: 7001, targetPort: 17001 }
    - { name: grpc, port: 7101, targetPort: 17101 }
    - { name: http, port: 7301, targetPort: 17301 }
---
apiVersion: v1
kind: Service
metadata:
  name: slotcast-1
spec:
  type: LoadBalancer
  # Private networks only. Turn on TLS before you admit others.
  loadBalancerSourceRanges: [10.0.0.0/8, 172.16.0.0/12, 192.168.0.0/16]
  # A pod may still lead shards while it is not ready.
  publishNotReadyAddresses: true
  selector: { statefulset.kubernetes.io/pod-name: slotcast-1 }
  ports:
    - { name: resp, port: 7001, targetPort: 17001 }
    - { name: grpc, port: 7101, targetPort: 17101 }
    - { name: http, port: 7301, targetPort: 17301 }
---
apiVersion: v1
kind: Service
metadata:
  name: slotcast-2
spec:
  type: LoadBalancer
  # Private networks only. Turn on TLS before you admit others.
  loadBalancerSourceRanges: [10.0.0.0/8, 172.16.0.0/12, 192.168.0.0/16]
  # A pod may still lead shards while it is not ready.
  publishNotReadyAddresses: true
  selector: { statefulset.kubernetes.io/pod-name: slotcast-2 }
  ports:
    - { name: resp, port: 7001, targetPort: 17001 }
    - { name: grpc, port: 7101, targetPort: 17101 }
    - { name: http, port: 7301, targetPort: 17301 }
