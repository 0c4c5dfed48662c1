#!/usr/bin/env bash
# A real one-node Kubernetes in private namespaces, without Docker or an image registry. Needs root
# and cgroup v1. DIR holds the state, and the programs that run.py installs (conda/ and debian/).
#
#   cluster.sh DIR up            start from an empty state; returns when the node is ready
#   cluster.sh DIR run CMD...    run CMD (such as kubectl or helm) inside the namespaces
#   cluster.sh DIR down          stop all processes; keeps only DIR/log
set -euo pipefail

SELF=$(readlink -f "$0")
DIR=$(readlink -f "${1:?usage: cluster.sh DIR up|run|down}")
STATE=$DIR/state
LOG=$DIR/log
DEBIAN=$DIR/debian
LIBRARIES=$DEBIAN/usr/lib/$(uname -m)-linux-gnu
NODE_IP=10.244.0.1
POD_RANGE=10.244.0.0/24
SERVICE_RANGE=10.96.0.0/16
DNS_CACHE_SECONDS=30
CONTROLLERS=(cpu cpuacct cpuset memory devices freezer blkio pids systemd)
SYSTEM_PATH=/usr/sbin:/usr/bin:/sbin:/bin
ENVIRONMENT=(env -i "HOME=$STATE/home" "KUBECONFIG=$STATE/kubeconfig" LANG=C.UTF-8
    "PATH=$STATE/bin:$DEBIAN/usr/bin:$DEBIAN/usr/sbin:$DIR/conda/bin:$SYSTEM_PATH"
    "LD_LIBRARY_PATH=$LIBRARIES" "XTABLES_LIBDIR=$LIBRARIES/xtables")

# await SECONDS CMD...: polls until CMD succeeds.
await() {
    local deadline=$((SECONDS + $1))
    shift
    until "$@" >/dev/null 2>&1; do
        ((SECONDS < deadline)) || { echo "timed out: $*" >&2; return 1; }
        sleep 0.5
    done
}

# Prints the outer ID of the namespaces' first process, if the cluster is running.
init_pid() {
    local launcher child
    launcher=$(cat "$STATE/pid" 2>/dev/null) || return 1
    grep -qsaF "$DIR" "/proc/$launcher/cmdline" || return 1
    child=$(tr -d ' ' <"/proc/$launcher/task/$launcher/children")
    [[ -n $child ]] && echo "$child"
}

run() {
    local pid
    pid=$(init_pid) || { echo "the cluster is not running" >&2; return 1; }
    exec nsenter -t "$pid" -n -m -p -u -i --wdns="$PWD" "${ENVIRONMENT[@]}" "$@"
}

write_credentials() {
    local key=(-newkey ec -pkeyopt ec_paramgen_curve:P-256 -nodes -days 30) token
    token=$(openssl rand -hex 16)
    openssl req -x509 "${key[@]}" -subj /CN=test-ca -keyout ca.key -out ca.crt
    openssl req -x509 "${key[@]}" -subj /CN=apiserver -CA ca.crt -CAkey ca.key -keyout api.key \
        -out api.crt -addext basicConstraints=CA:FALSE \
        -addext "subjectAltName=IP:$NODE_IP,IP:10.96.0.1,DNS:kubernetes.default.svc"
    openssl genrsa -out service-account.key 2048
    echo "$token,admin,admin,system:masters" >tokens.csv
    cat >kubeconfig <<END
apiVersion: v1
kind: Config
clusters:
  - name: test
    cluster: {server: "https://$NODE_IP:6443", certificate-authority: $STATE/ca.crt}
users: [{name: test, user: {token: "$token"}}]
contexts: [{name: test, context: {cluster: test, user: test}}]
current-context: test
END
    chmod 600 kubeconfig tokens.csv
}

write_configuration() {
    mkdir -p bin home cni var-lib var-log
    for name in {iptables,ip6tables}{,-save,-restore}; do
        ln -s "$DEBIAN/usr/sbin/xtables-nft-multi" "bin/$name"
    done
    echo "nameserver $NODE_IP" >resolv.conf
    printf '127.0.0.1 localhost\n%s node1\n' "$NODE_IP" >hosts
    cat >containerd.toml <<END
version = 2
root = "$STATE/containerd"
disabled_plugins = [
  "io.containerd.internal.v1.opt", "io.containerd.snapshotter.v1.aufs",
  "io.containerd.snapshotter.v1.btrfs", "io.containerd.snapshotter.v1.devmapper",
  "io.containerd.snapshotter.v1.zfs",
]
[plugins."io.containerd.grpc.v1.cri"]
sandbox_image = "localhost/pause:1"
restrict_oom_score_adj = true
disable_apparmor = true
[plugins."io.containerd.grpc.v1.cri".cni]
bin_dir = "$DEBIAN/usr/lib/cni"
conf_dir = "$STATE/cni"
END
    cat >cni/10-bridge.conflist <<END
{"cniVersion": "1.0.0", "name": "pods", "plugins": [{
  "type": "bridge", "bridge": "cni0", "isGateway": true, "hairpinMode": true,
  "ipam": {"type": "host-local", "ranges": [[{"subnet": "$POD_RANGE", "gateway": "$NODE_IP"}]],
           "routes": [{"dst": "$SERVICE_RANGE"}]}}]}
END
    cat >kubelet.yaml <<END
apiVersion: kubelet.config.k8s.io/v1beta1
kind: KubeletConfiguration
containerRuntimeEndpoint: unix:///run/containerd/containerd.sock
address: $NODE_IP
authentication:
  anonymous: {enabled: false}
  webhook: {enabled: false}
  x509: {clientCAFile: $STATE/ca.crt}
authorization: {mode: AlwaysAllow}
cgroupDriver: cgroupfs
failCgroupV1: false
failSwapOn: false
oomScoreAdj: 0
clusterDNS: [$NODE_IP]
clusterDomain: cluster.local
resolvConf: ""
volumePluginDir: /var/lib/kubelet/volumeplugins
imageGCHighThresholdPercent: 100
evictionHard: {memory.available: 100Mi, nodefs.available: 200Mi, imagefs.available: 200Mi}
END
    cat >kube-proxy.yaml <<END
apiVersion: kubeproxy.config.k8s.io/v1alpha1
kind: KubeProxyConfiguration
clientConnection: {kubeconfig: $STATE/kubeconfig}
mode: iptables
clusterCIDR: $POD_RANGE
oomScoreAdj: 0
conntrack: {maxPerCore: 0, tcpEstablishedTimeout: 0s, tcpCloseWaitTimeout: 0s}
END
    cat >Corefile <<END
.:53 {
  bind $NODE_IP
  errors
  kubernetes cluster.local in-addr.arpa {
    kubeconfig $STATE/kubeconfig test
    ttl $DNS_CACHE_SECONDS
  }
  cache $DNS_CACHE_SECONDS
}
END
}

# The image of a pod's sandbox: busybox, sleeping.
import_pause_image() {
    mkdir pause
    tar -C "$DEBIAN" -cf pause/layer.tar bin/busybox
    cat >pause/config.json <<END
{"architecture": "$(dpkg --print-architecture)", "os": "linux",
 "config": {"User": "65532:65532", "Cmd": ["/bin/busybox", "sleep", "2147483647"]},
 "rootfs": {"type": "layers", "diff_ids": ["sha256:$(sha256sum <pause/layer.tar | cut -c1-64)"]}}
END
    echo '[{"Config": "config.json", "RepoTags": ["localhost/pause:1"], "Layers": ["layer.tar"]}]' \
        >pause/manifest.json
    tar -C pause -c manifest.json config.json layer.tar | ctr -n k8s.io images import - >/dev/null
}

# Static volumes, which are never reused. They are `local`, because fsGroup ignores `hostPath`.
print_volumes() {
    cat <<END
apiVersion: storage.k8s.io/v1
kind: StorageClass
metadata: {name: local, annotations: {storageclass.kubernetes.io/is-default-class: "true"}}
provisioner: kubernetes.io/no-provisioner
volumeBindingMode: WaitForFirstConsumer
END
    for number in {1..40}; do
        mkdir -p "volumes/$number"
        cat <<END
---
apiVersion: v1
kind: PersistentVolume
metadata: {name: volume-$number}
spec:
  storageClassName: local
  capacity: {storage: 1Ti}
  accessModes: [ReadWriteOnce, ReadWriteMany]
  local: {path: $STATE/volumes/$number}
  nodeAffinity:
    required:
      nodeSelectorTerms:
        - matchExpressions: [{key: kubernetes.io/hostname, operator: In, values: [node1]}]
END
    done
}

# Makes the host's kernel settings read-only, and hides the host's state directories.
isolate_mounts() {
    mount --bind /proc/sys/net /proc/sys/net
    mount --rbind /proc/sys /proc/sys
    mount -o remount,bind,ro /proc/sys
    if [[ -w /proc/sys/vm/overcommit_memory || -w /proc/sys/kernel/panic ]]; then
        echo "/proc/sys is still writable" >&2
        exit 1
    fi
    # The kubelet exits unless it reads these values. It gets plain files; the kernel's values stay.
    for setting in vm/overcommit_memory=1 vm/panic_on_oom=0 kernel/panic=10 kernel/panic_on_oops=1 \
        kernel/keys/root_maxkeys=1000000 kernel/keys/root_maxbytes=25000000; do
        file=sysctl.$(basename "${setting%=*}")
        echo "${setting#*=}" >"$file"
        mount --bind -o ro "$file" "/proc/sys/${setting%=*}"
    done
    umount -R /sys
    mount -t sysfs sysfs /sys
    mount -o remount,bind,ro /sys
    mount -t tmpfs -o mode=755 tmpfs /sys/fs/cgroup
    for controller in "${CONTROLLERS[@]}"; do
        mkdir "/sys/fs/cgroup/$controller"
        mount -t cgroup -o "${controller/systemd/none,name=systemd}" cgroup "/sys/fs/cgroup/$controller"
    done
    mount -t tmpfs tmpfs /run
    mount --bind var-lib /var/lib
    mount --bind var-log /var/log
    mount --bind resolv.conf /etc/resolv.conf
    mount --bind hosts /etc/hosts
    # This does not reach the host, because unshare has made every mount private.
    mount --make-rshared /
}

# There is no default route, so nothing inside can reach another machine.
create_network() {
    hostname node1
    ip link set lo up
    ip link add cni0 address 02:00:0a:f4:00:01 type bridge
    ip addr add "$NODE_IP/24" dev cni0
    ip link set cni0 up
    ip route add "$SERVICE_RANGE" dev cni0
    sysctl -qw net.ipv4.ip_forward=1 net.bridge.bridge-nf-call-iptables=1
}

start() { "$@" >"$LOG/$1.log" 2>&1 & }

# The first process of the namespaces.
init() {
    [[ $$ == 1 ]] || { echo "only 'up' may call this" >&2; exit 1; }
    cd "$STATE"
    isolate_mounts
    create_network
    start etcd --data-dir etcd --listen-client-urls http://127.0.0.1:2379 \
        --advertise-client-urls http://127.0.0.1:2379 --listen-peer-urls http://127.0.0.1:2380
    start containerd --config containerd.toml
    start kube-apiserver --etcd-servers http://127.0.0.1:2379 --bind-address "$NODE_IP" \
        --advertise-address "$NODE_IP" --service-cluster-ip-range "$SERVICE_RANGE" \
        --tls-cert-file api.crt --tls-private-key-file api.key --token-auth-file tokens.csv \
        --authorization-mode RBAC --service-account-issuer https://kubernetes.default.svc \
        --service-account-key-file service-account.key \
        --service-account-signing-key-file service-account.key \
        --kubelet-client-certificate api.crt --kubelet-client-key api.key \
        --kubelet-preferred-address-types InternalIP
    await 60 test -S /run/containerd/containerd.sock
    import_pause_image
    await 120 kubectl get --raw /readyz
    start kube-controller-manager --kubeconfig kubeconfig --leader-elect=false --secure-port 0 \
        --root-ca-file ca.crt --service-account-private-key-file service-account.key \
        --flex-volume-plugin-dir /var/lib/kubelet/volumeplugins
    start kube-scheduler --kubeconfig kubeconfig --leader-elect=false --secure-port 0
    start kubelet --config kubelet.yaml --kubeconfig kubeconfig --node-ip "$NODE_IP"
    start coredns -conf Corefile
    await 60 kubectl get node node1
    start kube-proxy --config kube-proxy.yaml
    await 90 kubectl wait --for=condition=Ready node/node1 --timeout=5s
    await 60 kubectl get serviceaccount default
    print_volumes | kubectl create -f - >/dev/null
    echo "Kubernetes is ready after $SECONDS s"
    touch ready
    # Reaps orphaned processes.
    while :; do sleep 3600 & wait $! || :; done
}

launch() {
    echo $$ >"$STATE/pid"
    while read -r cgroup; do echo $$ >"$cgroup/cgroup.procs"; done <"$STATE/cgroups"
    exec "${ENVIRONMENT[@]}" unshare --net --mount --pid --uts --ipc --cgroup --fork --kill-child \
        --mount-proc --propagation private "$SELF" "$DIR" init
}

has_started_or_failed() { [[ -e $STATE/ready ]] || ! init_pid; }

up() {
    down
    rm -rf "$LOG"
    mkdir -p "$STATE" "$LOG"
    (cd "$STATE"; write_credentials 2>"$LOG/openssl.log"; write_configuration)
    # Children of the caller's cgroups, so that the caller's limits still apply.
    for controller in "${CONTROLLERS[@]}"; do
        own=$(sed -nE "s/^[0-9]+:(name=)?$controller://p" /proc/self/cgroup)
        parent=/sys/fs/cgroup/$controller${own%/}
        mkdir "$parent/tagma-test-$$"
        echo "$parent/tagma-test-$$" >>"$STATE/cgroups"
        if [[ $controller == cpuset ]]; then
            for file in cpuset.{cpus,mems}; do cat "$parent/$file" >"$parent/tagma-test-$$/$file"; done
        fi
    done
    setsid -f "$SELF" "$DIR" launch </dev/null >"$LOG/init.log" 2>&1
    await 10 init_pid || :
    await 240 has_started_or_failed || :
    cat "$LOG/init.log"
    [[ -e $STATE/ready ]]
}

# Killing the first process ends all others, and with them the mounts and the network.
down() {
    local pid cgroup
    if pid=$(init_pid); then
        kill -KILL "$pid"
        await 60 test ! -e "/proc/$pid"
    fi
    if [[ -e $STATE/cgroups ]]; then
        while read -r cgroup; do
            [[ ! -d $cgroup ]] || await 30 find "$cgroup" -depth -type d -delete
        done <"$STATE/cgroups"
    fi
    if [[ -d $STATE/var-log/pods ]]; then
        mv "$STATE/var-log/pods" "$LOG/pods"
    fi
    rm -rf --one-file-system "$STATE"
}

case ${2:-} in
    up | run | down | launch | init) "${@:2}" ;;
    *) sed -n '2,7s/^# \?//p' "$SELF" >&2; exit 2 ;;
esac
