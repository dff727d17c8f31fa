# Installs what the stages of .ci/run need. Each function says why if it fails.

# install_debian_packages [full]
install_debian_packages() {
  local wanted=()
  [[ -n ${REDIS_SERVER:-} || -x /usr/bin/redis-server ]] || wanted+=(redis-server)
  command -v curl >/dev/null || wanted+=(curl)
  command -v redis-cli >/dev/null || wanted+=(redis-tools)
  command -v redis-sentinel >/dev/null || wanted+=(redis-sentinel)
  command -v haproxy >/dev/null || wanted+=(haproxy)
  # conda-forge has no PgBouncer.
  [[ -x /usr/sbin/pgbouncer ]] || wanted+=(pgbouncer)
  command -v nginx >/dev/null || wanted+=(nginx)
  command -v sidekiq >/dev/null || wanted+=(ruby ruby-sidekiq)
  command -v protoc >/dev/null || wanted+=(protobuf-compiler)
  command -v grpc_python_plugin >/dev/null || wanted+=(protobuf-compiler-grpc)
  # google/protobuf/*.proto: the compiler only recommends it.
  [[ -e /usr/include/google/protobuf/duration.proto ]] || wanted+=(libprotobuf-dev)
  /usr/bin/python3 -c 'import grpc' 2>/dev/null || wanted+=(python3-grpcio)
  command -v prometheus >/dev/null || wanted+=(prometheus)
  command -v chromium >/dev/null || wanted+=(chromium)
  command -v tclsh >/dev/null || wanted+=(tcl)
  command -v zsh >/dev/null || wanted+=(zsh)
  command -v fish >/dev/null || wanted+=(fish)
  php --ri redis >/dev/null 2>&1 || wanted+=(php-cli php-redis)
  /usr/bin/python3 -c 'import google.protobuf' 2>/dev/null || wanted+=(python3-protobuf)
  if [[ -n ${1:-} ]]; then
    command -v zip >/dev/null || wanted+=(zip)
    command -v nats-server >/dev/null || wanted+=(nats-server)
    php test/compat/frameworks/programs/php/laravel_flows.php >/dev/null 2>&1 ||
      wanted+=(php-illuminate-queue php-illuminate-redis php-ramsey-uuid php-predis)
  fi
  ((${#wanted[@]})) || return 0
  if ! command -v apt-get >/dev/null || ((EUID != 0)); then
    echo "These Debian packages are missing, and installing them needs apt-get and root: ${wanted[*]}"
    return 1
  fi
  # Installed as tools, not as services.
  local deny=/usr/sbin/policy-rc.d made=
  [[ -e $deny ]] || { printf '#!/bin/sh\nexit 101\n' >"$deny" && chmod +x "$deny" && made=1; }
  apt-get update -qq && DEBIAN_FRONTEND=noninteractive \
    apt-get install -y -qq --no-install-recommends "${wanted[@]}" >/dev/null
  local status=$?
  [[ -n $made ]] && rm -f "$deny"
  ((status == 0)) || echo "apt-get did not install: ${wanted[*]}"
  return $status
}

check_redis() {
  local path=${REDIS_SERVER:-/usr/bin/redis-server}
  "$path" --version >/dev/null && return
  echo "Redis is unavailable: $path does not run. REDIS_SERVER can name another Redis 7.0."
  return 1
}

# The other servers that tests compare with, migrate from, back up to and relay from. Their packages do not fit into one
# environment.
install_servers() {
  local each variable folder package program prefix
  for each in REDIS_8_SERVER:redis:redis-server=8.8:redis-server REDIS_6_SERVER:redis6:redis-server=6.2.6:redis-server \
    VALKEY_SERVER:valkey:valkey-server=9.1:valkey-server SEAWEEDFS_SERVER:seaweedfs:seaweedfs=4.18:weed \
    POSTGRES_SERVER:postgres:postgresql=18:postgres; do
    IFS=: read -r variable folder package program <<<"$each"
    prefix=$PWD/.tmp/servers/$folder
    [[ -x ${!variable:-$prefix/bin/$program} ]] && continue
    [[ -z ${!variable:-} ]] && micromamba create --quiet --yes --prefix "$prefix" --channel conda-forge "$package" && continue
    echo "$package is unavailable. It needs micromamba, or the path of $program in $variable."
    return 1
  done
}

# The benchmark takes Redis and NATS from the PATH, and Debian's are too old. It installs Kafka and RabbitMQ itself.
bench_path=$PWD/.tmp/servers/nats:$(dirname "${REDIS_8_SERVER:-$PWD/.tmp/servers/redis/bin/redis-server}")
install_nats() {
  [[ -x .tmp/servers/nats/nats-server ]] && return
  GOBIN=$PWD/.tmp/servers/nats go install github.com/nats-io/nats-server/v2@v2.15.4 && return
  echo 'NATS 2.15 is unavailable. It needs Go and its module proxy.'
  return 1
}

# The programs that render and install the chart.
install_helm() {
  local each variable program prefix=$PWD/.tmp/servers/helm
  for each in HELM:helm KUBECTL:kubectl; do
    IFS=: read -r variable program <<<"$each"
    [[ -x ${!variable:-$prefix/bin/$program} ]] && continue
    [[ -z ${!variable:-} ]] && micromamba create --quiet --yes --prefix "$prefix" --channel conda-forge \
      kubernetes-helm=4.2 kubernetes-client=1.34 && continue
    echo "$program is unavailable. It needs micromamba, or the path of $program in $variable."
    return 1
  done
}

# The stage release runs Python as a user without rights, who may be unable to read the one on the PATH.
readable_python=$PWD/.tmp/servers/python
install_python() {
  [[ -x $readable_python/bin/python3 ]] && return
  micromamba create --quiet --yes --prefix "$readable_python" --channel conda-forge "python=$(<.python-version)" pip && return
  echo 'The Python of the stage release is unavailable. It needs micromamba.'
  return 1
}

# actionlint checks the GitHub workflows, and calls ShellCheck for the scripts in them.
linters=$PWD/.tmp/servers/actionlint
install_actionlint() {
  PATH=$linters/bin:$PATH command -v actionlint >/dev/null && return
  micromamba create --quiet --yes --prefix "$linters" --channel conda-forge actionlint=1.7 shellcheck && return
  echo 'actionlint is unavailable. It needs micromamba, or actionlint on the PATH.'
  return 1
}

# On a machine without a container engine, a script beside the checkout may start one.
engine_tool=../shared/tools/container-engine
# That script also makes the image on which cluster/Dockerfile builds.
NODE_MAJOR=$(<.nvmrc)
export NODE_MAJOR
if [[ -x $engine_tool ]] && ((EUID == 0)) && [[ $("$engine_tool" env) == *"DOCKER_HOST=${DOCKER_HOST:-}"* ]]; then
  eval "$("$engine_tool" env)"
else
  engine_tool=
fi

# Node.js 26 needs libatomic. The official image has it, and the one that the script makes may not.
complete_base_image() {
  local image=node:$NODE_MAJOR-bookworm-slim
  docker run --rm "$image" node --version >/dev/null 2>&1 ||
    docker build --quiet --tag "$image" - <<<"FROM $image"$'\nRUN apt-get update -qq && apt-get install -y -qq libatomic1'
}

start_engine() {
  [[ -n $engine_tool ]] && "$engine_tool" up && complete_base_image && return
  [[ -z $engine_tool ]] && docker version >/dev/null 2>&1 && return
  docker version >/dev/null
  echo 'Docker is unavailable: no container engine answers, and the stage compose needs one.'
  return 1
}

# The stage kubernetes also builds the images of releases 0.4 and 0.5, which begin from Node.js 24.
make_released_base_image() {
  [[ -z $engine_tool ]] || NODE_MAJOR=24 "$engine_tool" up
}

# with_kubernetes COMMAND...: a Kubernetes that is started here ends with the command, since even an idle one takes CPU time.
with_kubernetes() {
  local tool=${KUBERNETES_TOOL:-../shared/tools/kubernetes} status
  if [[ ! -x $tool ]]; then
    echo "Kubernetes is unavailable: there is no $tool. KUBERNETES_TOOL can name another such script."
    return 1
  fi
  "$tool" run true 2>/dev/null && { "$@"; return; }
  DNS_CACHE=30 "$tool" up && "$@"
  status=$?
  "$tool" down
  return $status
}
