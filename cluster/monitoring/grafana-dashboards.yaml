# Tells the Grafana of docker-compose.yml where the dashboard is.
apiVersion: 1
providers:
  - { name: slotcast, type: file, options: { path: /etc/grafana/dashboards } }
