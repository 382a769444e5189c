# Backups on a volume, secrets of one's own, a PodMonitor.
auth: {existingSecret: mine}
gossip: {existingSecret: mine}
peerSecret: {existingSecret: mine, auth: mixed}
tls: {enabled: true, existingSecret: certs}
peerTLS: {enabled: true, existingSecret: peer-certs}
external: {enabled: true, announce: "$(POD_NAME).example.org:6379"}
metrics: {podMonitor: {enabled: true}}
backup: {enabled: true, schedule: "@daily"}
restore: {source: last.trivet, existingClaim: old-backup}
affinity: {nodeAffinity: {}}
persistence: {storageClass: "-"}
openshift: true
standby: {of: "trivet.east.svc:6379", user: standby, existingSecret: east, tls: true, caSecret: east-ca}
archive: {enabled: true}
