// What to write into other programs so that they find a service.
import { fleet } from './fleet.js';
import { shell } from './shell.js';

export function uses({ name, instances }) {
  const port = instances[0].address.match(/:(\d+)$/)?.[1] || '8080';
  const ordinary = /^\w[\w.-]*$/.test(name);
  const commands = { // without -q, dig takes a name that begins with -, + or @ for an option or a server
    dig: `dig +short ${ordinary ? '' : '-q '}${shell(`${name}.service.${fleet.domain}`)} SRV`,
    curl: `curl ${shell(`http://127.0.0.1:8500/v1/health/service/${encodeURIComponent(name)}?passing`)}`,
  };
  if (!ordinary) return commands; // in a configuration file, the name could add directives
  return {
    ...commands,
    HAProxy: `resolvers berth
  nameserver berth 127.0.0.1:53
  accepted_payload_size 8192

backend ${name}
  server-template ${name} 20 _${name}._tcp.service.${fleet.domain} resolvers berth init-addr none check`,
    nginx: `resolver 127.0.0.1 ipv6=off;
upstream ${name} {
  zone ${name} 64k;
  server service.${fleet.domain} service=${name} resolve;
}`,
    Traefik: `providers:
  consulCatalog:
    endpoint:
      address: 127.0.0.1:8500`,
    Compose: `ports: ["${port}"]
labels:
  SERVICE_${port}_NAME: ${name}
  SERVICE_${port}_CHECK_HTTP: /health`,
  };
}
