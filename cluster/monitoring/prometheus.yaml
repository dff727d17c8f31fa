# Prometheus for the cluster of docker-compose.yml. For another cluster, change the targets and the login:
# docs/monitoring.md.
global:
  scrape_interval: 15s
  evaluation_interval: 15s

rule_files: [alerts.yaml]

scrape_configs:
  # The alerts and the dashboard know the job by this name.
  - job_name: slotcast
    # A cluster without a password accepts any.
    basic_auth:
      username: default
      password_file: /etc/slotcast/password
    static_configs:
      # With the profile `grow`, add node-4:7304 and node-5:7305.
      - targets: [node-1:7301, node-2:7302, node-3:7303]
        labels: { cluster: demo }
  # The agent of the profile `backup`. No alert needs this target to be up: the nodes report an agent that is missing.
  - job_name: slotcast-backup
    static_configs:
      - targets: [backup:7501]
        labels: { cluster: demo }
  # The relay of the profile `outbox`. A target that is down fires an alert, so there is one only if its name resolves.
  - job_name: slotcast-outbox
    dns_sd_configs:
      - { names: [outbox], type: A, port: 7502 }
    relabel_configs:
      - { target_label: cluster, replacement: demo }
