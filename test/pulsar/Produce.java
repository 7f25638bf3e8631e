// SPDX-License-Identifier: Apache-2.0
// Writes what only Pulsar's client for Java can write. Arguments: the broker's address. The topics
// have the names of the methods.

import com.google.protobuf.Api;
import com.google.protobuf.Method;
import com.google.protobuf.Mixin;
import com.google.protobuf.Syntax;
import java.math.BigDecimal;
import java.time.Instant;
import java.util.List;
import java.util.concurrent.TimeUnit;
import org.apache.pulsar.client.api.Producer;
import org.apache.pulsar.client.api.PulsarClient;
import org.apache.pulsar.client.api.Schema;
import org.apache.pulsar.client.api.schema.SchemaDefinition;
import org.apache.pulsar.client.api.transaction.Transaction;
import org.apache.pulsar.client.impl.TypedMessageBuilderImpl;
import org.apache.pulsar.common.api.proto.CompressionType;
import org.apache.pulsar.common.schema.KeyValue;
import org.apache.pulsar.common.schema.KeyValueEncodingType;

public class Produce {
    public static class Key {
        public int id;
    }

    public static class Letter {
        public char letter = 'A';
    }

    public static class Order {
        public int id;
        public double weight;
        public String note;
        public byte[] code;
        public List<Integer> parts;
        public Instant at;

        @org.apache.avro.reflect.AvroSchema(
                "{\"type\":\"bytes\",\"logicalType\":\"decimal\",\"precision\":9,\"scale\":2}")
        public BigDecimal price;
    }

    static PulsarClient client;

    static Order order(int id, String note) {
        Order order = new Order();
        order.id = id;
        order.weight = 2;
        order.note = note;
        order.code = new byte[] {1, 2, (byte) 255};
        order.parts = List.of(id, 7);
        order.at = Instant.parse("2026-01-31T12:00:00.123Z");
        order.price = new BigDecimal("12.30");
        return order;
    }

    static Key key(int id) {
        Key key = new Key();
        key.id = id;
        return key;
    }

    static byte[] row(int id) {
        return ("{\"id\":" + id + "}").getBytes();
    }

    static SchemaDefinition<Order> orders() {
        return SchemaDefinition.<Order>builder()
                .withPojo(Order.class)
                .withJSR310ConversionEnabled(true)
                .build();
    }

    static <T> void send(String topic, Schema<T> schema, T value) throws Exception {
        try (Producer<T> producer = client.newProducer(schema).topic(topic).create()) {
            producer.send(value);
        }
    }

    // 0, 2 and 4 are committed. The transaction of 5 stays open, and so holds 6 back.
    static void transactions() throws Exception {
        Producer<byte[]> producer =
                client.newProducer().topic("transactions").sendTimeout(0, TimeUnit.SECONDS).create();
        for (int id = 0; id < 6; id++) {
            Transaction transaction =
                    client.newTransaction().withTransactionTimeout(1, TimeUnit.HOURS).build().get();
            producer.newMessage(transaction).value(row(id)).send();
            if (id < 5) {
                (id % 2 == 0 ? transaction.commit() : transaction.abort()).get();
            }
        }
        producer.send(row(6));
    }

    // The second message claims to be compressed.
    static void damaged() throws Exception {
        Producer<byte[]> producer =
                client.newProducer().topic("damaged").enableBatching(false).create();
        for (int id = 0; id < 3; id++) {
            TypedMessageBuilderImpl<byte[]> message =
                    (TypedMessageBuilderImpl<byte[]>) producer.newMessage().value(row(id));
            if (id == 1) {
                message.getMetadataBuilder().setCompression(CompressionType.ZLIB);
            }
            message.send();
        }
    }

    // Row 1 is changed and row 2 is deleted.
    static <K> void pairs(String topic, Schema<K> keys, KeyValueEncodingType encoding, K one, K two)
            throws Exception {
        Producer<KeyValue<K, Order>> producer =
                client.newProducer(Schema.KeyValue(keys, Schema.AVRO(orders()), encoding))
                        .topic(topic)
                        .create();
        producer.send(new KeyValue<>(one, order(1, "old")));
        producer.send(new KeyValue<>(two, order(2, "gone")));
        producer.send(new KeyValue<>(one, order(1, "new")));
        producer.send(new KeyValue<>(two, null));
    }

    public static void main(String[] arguments) throws Exception {
        client = PulsarClient.builder().serviceUrl(arguments[0]).enableTransaction(true).build();
        transactions();
        damaged();
        send("avro", Schema.AVRO(orders()), order(1, null));
        send("json", Schema.JSON(orders()), order(1, null));
        send("letter", Schema.JSON(Letter.class), new Letter());
        send("text", Schema.STRING, new String(row(1)));
        send("number", Schema.INT32, 7);
        Mixin mixin = Mixin.newBuilder().setName("flat").build();
        send("protobuf", Schema.PROTOBUF(Mixin.class), mixin);
        Api api =
                Api.newBuilder()
                        .setName("shop")
                        .addMethods(Method.newBuilder().setName("buy"))
                        .addMixins(mixin)
                        .setSyntax(Syntax.SYNTAX_PROTO3)
                        .build();
        send("protobuf-nested", Schema.PROTOBUF(Api.class), api);
        send("protobuf-native", Schema.PROTOBUF_NATIVE(Api.class), api);
        pairs("separated", Schema.AVRO(Key.class), KeyValueEncodingType.SEPARATED, key(1), key(2));
        pairs("inline", Schema.INT32, KeyValueEncodingType.INLINE, 1, 2);
        System.exit(0);
    }
}
