import { once } from 'node:events'
import { setTimeout as sleep } from 'node:timers/promises'
import nsq from 'nsqjs'

// A cluster is {tcp: [address], http: [address]}, and an order is {id, customer, cents}.

/** A failure that a retry cannot fix. */
export class Rejected extends Error {}

/** Creates the topic and its channel. It is idempotent, so every process calls it at startup. */
export function declare(cluster) {
  const channels = { billing: { envelope: 'cloudevents', 'max-attempts': 8 } }
  return post(cluster, '/topic/apply?topic=orders-node&cluster=true', JSON.stringify({ channels }))
}

/** Publishes through one node, and switches to the next if that fails. Await each publish. */
export class Publisher {
  #addresses
  #current = 0
  #writer

  constructor(cluster) {
    this.#addresses = cluster.tcp
  }

  /** Retries for up to a minute. The order is stored at most once. */
  async publish(order, tenant) {
    const encode = encodeURIComponent
    const topic = `orders-node once=${encode(order.id)} key=${encode(order.customer)} header.tenant=${encode(tenant)}`
    const deadline = Date.now() + 60_000
    for (;;) {
      try {
        return await this.#send(topic, order)
      } catch (error) {
        this.close()
        const isInvalid = /^E_(BAD_|INVALID_JSON_HEADER)/.test(error.message)
        if (isInvalid || Date.now() > deadline) throw error
        this.#current = (this.#current + 1) % this.#addresses.length
        await sleep(200)
      }
    }
  }

  async #send(topic, order) {
    const signal = AbortSignal.timeout(15_000) // nsqjs has no timeouts
    if (!this.#writer) {
      const [host, port] = this.#addresses[this.#current].split(':')
      this.#writer = new nsq.Writer(host, Number(port))
      this.#writer.on('error', () => {}) // the next publish fails and reconnects
      this.#writer.connect()
      await once(this.#writer, 'ready', { signal })
    }
    await new Promise((resolve, reject) => {
      signal.onabort = () => reject(signal.reason)
      this.#writer.publish(topic, order, (error) => (error ? reject(error) : resolve()))
    })
  }

  close() {
    this.#writer?.close()
    this.#writer = undefined
  }
}

/**
 * Calls charge(order, tenant) for each order until the signal aborts, and then waits for the calls
 * in progress. Delivery is at least once, so charge must be idempotent.
 */
export async function consume(cluster, signal, charge) {
  const reader = new nsq.Reader('orders-node', 'billing', {
    lookupdHTTPAddresses: cluster.http,
    lookupdPollInterval: 2, // seconds; how soon it finds the new leader after a failover
    maxAttempts: 0, // otherwise nsqjs discards a message after that many attempts
    maxInFlight: 10,
  })
  const inProgress = new Set()
  reader.on('error', (error) => console.error('consumer:', error.message))
  reader.on('message', (message) => {
    const handled = handle(cluster, message, charge).finally(() => inProgress.delete(handled))
    inProgress.add(handled)
  })
  reader.connect()

  if (!signal.aborted) await once(signal, 'abort')
  reader.pause()
  while (inProgress.size > 0) await Promise.all(inProgress)
  await sleep(0) // nsqjs sends responses on the next tick
  reader.close()
}

/** Finishes, dead-letters or requeues a message. */
async function handle(cluster, message, charge) {
  try {
    const { data, tenant } = message.json()
    await charge(data, tenant)
    message.finish()
  } catch (failure) {
    if (failure instanceof Rejected && (await report(cluster, message, 'dead', failure))) {
      message.finish()
    } else {
      await report(cluster, message, 'reason', failure)
      message.requeue(message.attempts * 1000, false)
    }
  }
}

/** Tells Herald why a message failed. nsqjs cannot send a reason, so this uses HTTP. */
async function report(cluster, message, outcome, failure) {
  const query = new URLSearchParams({
    topic: 'orders-node',
    channel: 'billing',
    id: message.id,
    timestamp: message.timestamp,
    cluster: true,
    [outcome]: failure.message,
  })
  try {
    await post(cluster, `/channel/requeue?${query}`)
    return true
  } catch (error) {
    console.error(`cannot report the failure of message ${message.id}: ${error.message}`)
    return false
  }
}

/** Sends a request to the first node that can serve it. */
async function post(cluster, target, body) {
  let failure
  for (const address of cluster.http) {
    try {
      const signal = AbortSignal.timeout(15_000)
      const response = await fetch(`http://${address}${target}`, { method: 'POST', body, signal })
      const text = await response.text()
      if (response.ok) return
      failure = new Error(`${response.status}: ${text}`)
      if (response.status < 500) break
    } catch (error) {
      failure = error
    }
  }
  throw failure
}
