# Settings of the service `tarn`. After a change: systemctl restart tarn
# `man tarn-serve` lists them all. This checks them, as the user of the service:
#   runuser -u tarn -- tarn doctor --config /etc/tarn/tarn.yaml

data: /var/lib/tarn

# The catalog's address. An address for other machines needs TLS and client certificates: read
# /usr/share/doc/tarn/docs/operations/tls.md. The user tarn must be able to read these files.
#listen: 127.0.0.1:8181
#tls:
#  cert: /etc/tarn/node.crt
#  key: /etc/tarn/node.key
#  client-ca: /etc/tarn/ca.crt

# Where new tables lie. Without these lines it is /var/lib/tarn/warehouse/lake. The service cannot
# make folders in /srv, so make this one first:
#   install -d -o tarn -g tarn -m 2750 /srv/lake
#warehouse:
#  lake: {location: /srv/lake}
