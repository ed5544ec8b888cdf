# Run by 316-swarm-clients.sh. conda-forge installs the provider under this name.
terraform {
  required_providers {
    docker = { source = "registry.terraform.io/hashicorp/docker" }
  }
}

variable "release" {}

# The provider asks the registry about an image. This one refuses at once.
locals {
  image = "127.0.0.1:1/bb:1"
}

resource "docker_network" "net" {
  name   = "tofu"
  driver = "overlay"
}

resource "docker_volume" "data" {
  name = "tofu"
}

resource "docker_secret" "word" {
  name = "tofu"
  data = base64encode("word")
}

resource "docker_config" "script" {
  name = "tofu"
  data = base64encode("echo $RELEASE $(cat /word) >/tmp/index.html; exec httpd -f -h /tmp")
}

resource "docker_service" "web" {
  name = "tofu"

  task_spec {
    container_spec {
      image             = local.image
      args              = ["sh", "/script"]
      env               = { RELEASE = var.release }
      stop_grace_period = "1s"

      secrets {
        secret_id   = docker_secret.word.id
        secret_name = docker_secret.word.name
        file_name   = "/word"
      }
      configs {
        config_id   = docker_config.script.id
        config_name = docker_config.script.name
        file_name   = "/script"
      }
      mounts {
        type   = "volume"
        source = docker_volume.data.name
        target = "/data"
      }
    }
    placement {
      prefs = ["spread=node.labels.rack"]
    }
    networks_advanced {
      id = docker_network.net.id
    }
  }

  mode {
    replicated {
      replicas = var.release
    }
  }

  endpoint_spec {
    ports {
      target_port    = 80
      published_port = 8000
    }
  }

  converge_config {
    delay   = "1s"
    timeout = "2m"
  }
}

# All defaults: the provider sends empty parts, and compares what it reads back.
resource "docker_service" "plain" {
  name = "tofu-plain"

  task_spec {
    container_spec {
      image = local.image
      args  = ["sh", "-c", "trap exit TERM; sleep 100${var.release} & wait"]
    }
  }
}

resource "docker_container" "one" {
  name    = "tofu"
  image   = docker_image.bb.image_id
  command = ["sleep", "100${var.release}"]
  init    = true

  networks_advanced {
    name = docker_network.net.name
  }
}

# Options of which triton gives less than was asked for.
resource "docker_container" "capped" {
  name               = "tofu-capped"
  image              = docker_image.bb.image_id
  command            = ["sleep", "1000"]
  init               = true
  privileged         = true
  userns_mode        = "host"
  ipc_mode           = "host"
  cgroupns_mode      = "host"
  security_opts      = ["seccomp=unconfined"]
  cpu_shares         = 4000
  memory_reservation = 1500
  log_opts           = { max-size = "5g", max-file = "9" }

  ports {
    internal = 80
  }
  volumes {
    volume_name    = docker_volume.data.name
    container_path = "/data"
  }
  labels {
    label = "a"
    value = "b"
  }
}

resource "docker_image" "bb" {
  name         = local.image
  keep_locally = true
}
