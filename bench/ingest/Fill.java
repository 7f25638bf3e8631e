// SPDX-License-Identifier: Apache-2.0
import java.io.BufferedReader;
import java.io.InputStreamReader;
import java.nio.charset.StandardCharsets;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicLong;
import org.apache.pulsar.client.api.Producer;
import org.apache.pulsar.client.api.PulsarClient;

/**
 * Sends each line of its input to a topic of Pulsar, in batches of up to 1,000: {@code URL TOPIC}.
 * Prints the number of messages that the broker has stored. Python's client would take ten times as
 * long, because its own thread calls Python for each message.
 */
class Fill {
  public static void main(String[] arguments) throws Exception {
    AtomicLong stored = new AtomicLong();
    var lines = new BufferedReader(new InputStreamReader(System.in, StandardCharsets.UTF_8));
    try (PulsarClient client = PulsarClient.builder().serviceUrl(arguments[0]).build();
        Producer<byte[]> producer =
            client
                .newProducer()
                .topic(arguments[1])
                .batchingMaxMessages(1000)
                .batchingMaxPublishDelay(1, TimeUnit.SECONDS)
                .blockIfQueueFull(true)
                .sendTimeout(0, TimeUnit.SECONDS)
                .create()) {
      for (String line; (line = lines.readLine()) != null; ) {
        producer.sendAsync(line.getBytes(StandardCharsets.UTF_8)).thenRun(stored::incrementAndGet);
      }
      producer.flush();
    }
    System.out.println(stored);
  }
}
