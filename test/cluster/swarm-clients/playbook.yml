# Run by 316-swarm-clients.sh, with the variables release and state.
- hosts: localhost
  gather_facts: false
  tasks:
    - name: swarm
      community.docker.docker_swarm: {state: present}
    - name: network
      community.docker.docker_network: {name: play, driver: overlay, scope: swarm, attachable: true}
    - name: secret
      community.docker.docker_secret: {name: play, data: word}
    - name: config
      community.docker.docker_config:
        name: play
        template_driver: golang
        data: !unsafe '{{env "RELEASE"}} {{secret "play"}}'
    - name: service
      community.docker.docker_swarm_service:
        name: play
        state: "{{ state }}"
        image: bb:1
        args: [httpd, -f, -h, /tmp]
        env: {RELEASE: "{{ release }}"}
        replicas: 2
        networks: [play]
        publish: [{published_port: 8000, target_port: 80}]
        secrets: [{secret_name: play}]
        configs: [{config_name: play, filename: /tmp/index.html}]
        mounts: [{type: volume, source: play, target: /data, readonly: true}]
        placement: {constraints: [node.role == manager], preferences: [{spread: node.labels.rack}]}
        limits: {memory: 128M}
        restart_config: {delay: 1s}
        update_config: {parallelism: 2, monitor: 100ms, order: start-first}
        stop_grace_period: 1s
    - name: swarm info
      community.docker.docker_swarm_info: {nodes: true, services: true, tasks: true}
      register: swarm
    - name: node info
      community.docker.docker_node_info:
      register: nodes
    - name: service info
      community.docker.docker_swarm_service_info: {name: play}
      register: service
    - name: what they found
      ansible.builtin.assert:
        that:
          - swarm.nodes | selectattr('ManagerStatus', 'eq', 'Leader') | length == 1
          - nodes.nodes | map(attribute='Status.Addr') | sort == ['10.77.0.1', '10.77.0.2']
          - service.exists == (state == 'present')
