# /etc/trivet/trivet.yaml: the settings of this machine's node. `trivet config` prints every
# setting with its default. After a change: systemctl restart trivet
data: /var/lib/trivet
http: 127.0.0.1:8379

# A cluster of one node, for clients on this machine.
redis: 127.0.0.1:6379
bootstrap-expect: 1

# Or a cluster of three machines: comment out http and the two lines above, and uncomment these
# before the first start. They are the same on each machine, except for name and advertise.
#name: a
#advertise: a.example.org
#join: [a.example.org:7946, b.example.org:7946, c.example.org:7946]
#bootstrap-expect: 3
#redis: :6379
# A load balancer checks /readyz here.
#http: :8379
#peer: :7379
#gossip: :7946
# The clients' password. Use a long random one, and keep the quotes.
#password: 'change-me'
# The secret that authenticates nodes. Generate it once with `trivet secret`, and copy it to all
# machines. The file needs the group trivet and mode 640.
#peer-secret-file: /etc/trivet/peer.secret

# Data size, in memory and on disk together, at which commands that add data fail.
# Without it, the disk is the limit.
#max-memory: 20gb
# Certificates for clients.
#tls-cert-file: /etc/trivet/tls.crt
#tls-key-file: /etc/trivet/tls.key
