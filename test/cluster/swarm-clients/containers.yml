# Run by 316-swarm-clients.sh. It has the options of which triton gives less than was asked for.
- hosts: localhost
  gather_facts: false
  tasks:
    - name: network
      community.docker.docker_network:
        name: plain
        driver_options: {com.docker.network.bridge.host_binding_ipv4: 127.0.0.1}
        ipam_config: [{subnet: 10.77.9.0/24}]
        labels: {a: b}
    - name: volume
      community.docker.docker_volume: {name: plain, labels: {a: b}}
    - name: image
      community.docker.docker_image: {name: "bb:1", source: local, repository: "plain:1"}
    - name: usual
      community.docker.docker_container:
        name: usual
        image: "plain:1"
        command: [httpd, -f, -h, /bin]
        init: true
        env: {A: b}
        labels: {a: b}
        memory: 100M
        cpus: 0.5
        restart_policy: unless-stopped
        networks: [{name: plain, aliases: [web], ipv4_address: 10.77.9.9}]
        published_ports: ["8001:80", "81"]
        volumes: ["plain:/data", "/srv/plain:/srv:ro"]
        mounts: [{type: tmpfs, target: /scratch, tmpfs_size: 1M}]
        etc_hosts: {host: host-gateway}
        healthcheck: {test: [CMD, "true"], interval: 30s}
        ulimits: ["nofile:100:200"]
        sysctls: {net.ipv4.ip_forward: "1"}
        stop_timeout: 1
    - name: capped
      community.docker.docker_container:
        name: capped
        image: "plain:1"
        command: [sleep, "1000"]
        init: true
        privileged: true
        userns_mode: host
        ipc_mode: host
        cgroupns_mode: host
        security_opts: [no-new-privileges, "seccomp:unconfined"]
        capabilities: [SYS_TIME]
        cpu_shares: 4000
        pids_limit: 1000000
        log_driver: json-file
        log_options: {max-size: 5g, max-file: "9"}
