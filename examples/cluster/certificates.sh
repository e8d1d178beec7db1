# Creates a cluster CA and one certificate for the given host names in ./tls, for trying out the container examples.
# Usage: sh certificates.sh HOST...
set -eu
: "${1:?expected the host names of the nodes}"
names=$(printf 'DNS:%s,' "$@")
mkdir -m 700 tls
cd tls
openssl req -x509 -newkey rsa:3072 -nodes -days 3650 -subj /CN=cluster-ca -keyout ca.key -out ca.pem
openssl req -x509 -newkey rsa:3072 -nodes -days 365 -subj /CN=node -keyout node.key -out node.pem \
    -CA ca.pem -CAkey ca.key -addext basicConstraints=CA:FALSE -addext extendedKeyUsage=serverAuth,clientAuth \
    -addext "subjectAltName=${names%,}"
chmod 644 node.key # the container's user must read it; the directory keeps other users out
