package recorder;

import java.util.concurrent.locks.LockSupport;
import org.apache.flink.api.common.state.ValueState;
import org.apache.flink.api.common.state.ValueStateDescriptor;
import org.apache.flink.api.common.typeinfo.Types;
import org.apache.flink.api.java.tuple.Tuple3;
import org.apache.flink.runtime.state.StateSnapshotContext;
import org.apache.flink.streaming.api.operators.AbstractStreamOperator;
import org.apache.flink.streaming.api.operators.OneInputStreamOperator;
import org.apache.flink.streaming.runtime.streamrecord.StreamRecord;

/** One operator of a scenario: its filter or sum, its costs, and its planned exceptions. */
final class Work extends AbstractStreamOperator<Tuple3<Integer, Integer, String>>
        implements OneInputStreamOperator<Tuple3<Integer, Integer, String>, Tuple3<Integer, Integer, String>> {
    private static final long serialVersionUID = 1;

    private final Spec spec;
    private final Input input;
    private final long costNs;
    private final int filter;
    private final int poison;
    private transient ValueState<Integer> sum;
    private transient Journal journal;
    /** Time that earlier records slept beyond their cost. It keeps the rate exact on a busy machine. */
    private transient long oversleptNs;

    Work(Spec spec, Input input) {
        this.spec = spec;
        this.input = input;
        costNs = spec.number("cost.ns");
        filter = spec.integer("filter");
        poison = spec.has("poison") ? spec.integer("poison") : -1;
    }

    /** Blocks until the run starts, so that the job's tasks begin to run at time zero. */
    @Override
    public void open() throws Exception {
        if (spec.has("keyed")) {
            sum = getRuntimeContext().getState(new ValueStateDescriptor<>("sum", Types.INT));
        }
        if (spec.has("journal")) {
            journal = new Journal(spec, spec.text("journal"));
        }
        long startMs = spec.awaitStart();
        boolean isFirst = getRuntimeContext().getTaskInfo().getIndexOfThisSubtask() == 0;
        for (long atMs : spec.numbers("fail.at.ms")) {
            if (isFirst && startMs + atMs > System.currentTimeMillis()) {
                getProcessingTimeService().registerTimer(startMs + atMs, time -> fail("planned failure"));
            }
        }
    }

    @Override
    public void processElement(StreamRecord<Tuple3<Integer, Integer, String>> element) throws Exception {
        Tuple3<Integer, Integer, String> record = element.getValue();
        if (record.f0 == poison) {
            fail("poison record");
        }
        payCost();
        int key = input.key(record.f0);
        if (key % filter != 0) {
            return;
        }
        if (sum != null) {
            Integer before = sum.value();
            record.f1 += before == null ? 0 : before;
            sum.update(record.f1);
        }
        if (journal != null) {
            journal.append(record.f0, key, record.f1);
        }
        output.collect(element);
    }

    @Override
    public void snapshotState(StateSnapshotContext context) throws Exception {
        Thread.sleep(spec.number("copying.ms"));
    }

    @Override
    public void close() throws Exception {
        super.close();
        if (journal != null) {
            journal.close();
        }
    }

    private void payCost() throws InterruptedException {
        if (costNs == 0) {
            return;
        }
        long deadline = System.nanoTime() + costNs - oversleptNs;
        while (System.nanoTime() < deadline) {
            LockSupport.parkNanos(deadline - System.nanoTime());
            if (Thread.interrupted()) {
                throw new InterruptedException();
            }
        }
        // The limit keeps a frozen process from skipping the cost of later records.
        oversleptNs = Math.min(System.nanoTime() - deadline, Math.max(costNs, 20_000_000));
    }

    private void fail(String reason) throws Exception {
        try (Journal exceptions = new Journal(spec, "exceptions")) {
            exceptions.append();
        }
        throw new IllegalStateException(reason);
    }
}
