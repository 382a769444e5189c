import java.io.Serializable;
import java.util.List;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.locks.LockSupport;
import java.util.stream.IntStream;
import org.redisson.Redisson;
import org.redisson.api.RDelayedQueue;
import org.redisson.api.RQueue;
import org.redisson.api.RedissonClient;
import org.redisson.api.WorkerOptions;
import org.redisson.client.codec.StringCodec;
import org.redisson.config.Config;

/** The backlog driver of Redisson. See ../backlog_driver_test.go. */
@SuppressWarnings("deprecation") // RDelayedQueue's successor is not in the open source edition
public class Backlog {
    static final String ID = "12345678";
    static final String EXECUTOR_QUEUE = "{e:org.redisson.executor.RemoteExecutorService}";

    /** Never ends, so that the only worker takes one task and the others stay in the queue. */
    static class Remind implements Runnable, Serializable {
        public void run() {
            while (true) LockSupport.park();
        }
    }

    public static void main(String[] args) {
        try {
            Config config = new Config();
            config.useSingleServer().setAddress("redis://" + System.getenv("NODES")).setTimeout(600_000).setRetryAttempts(0)
                .setPingConnectionInterval(0);
            System.out.println("done " + step(Redisson.create(config), args[0], Integer.parseInt(args[1])));
        } catch (Exception e) {
            e.printStackTrace();
            System.exit(1);
        }
        System.exit(0);
    }

    static String step(RedissonClient redisson, String name, int jobs) throws Exception {
        RQueue<String> queue = redisson.getQueue("q", StringCodec.INSTANCE);
        switch (name) {
            case "delayed" -> {
                redisson.getDelayedQueue(queue).offer(ID, 1, TimeUnit.DAYS);
                return ID;
            }
            case "due" -> {
                RDelayedQueue<String> delayed = redisson.getDelayedQueue(queue);
                delayed.offer(ID, 1, TimeUnit.SECONDS);
                stopBeforeDue(redisson);
                return ID;
            }
            case "scheduled" -> {
                String id = redisson.getExecutorService("e").schedule(new Remind(), 1, TimeUnit.SECONDS).getTaskId();
                stopBeforeDue(redisson);
                return id;
            }
            case "add_all" -> {
                List<String> all = IntStream.range(0, jobs).mapToObj(i -> "remind " + i).toList();
                ready();
                queue.addAll(all);
            }
            case "contains" -> {
                RDelayedQueue<String> delayed = redisson.getDelayedQueue(queue);
                ready();
                if (delayed.contains("missing")) throw new IllegalStateException("found a job that was never added");
            }
            case "clear" -> {
                RDelayedQueue<String> delayed = redisson.getDelayedQueue(queue);
                ready();
                delayed.clear();
            }
            case "transfer" -> {
                ready();
                RDelayedQueue<String> delayed = redisson.getDelayedQueue(queue);
                while (!delayed.isEmpty()) Thread.sleep(20);
            }
            case "scheduler" -> {
                ready();
                redisson.getExecutorService("e").registerWorkers(WorkerOptions.defaults().workers(1));
                while (redisson.getQueue(EXECUTOR_QUEUE).size() < jobs - 1) Thread.sleep(20);
            }
            default -> throw new IllegalArgumentException(name);
        }
        return "";
    }

    /** Lets a job become due while no client runs that would move it. */
    static void stopBeforeDue(RedissonClient redisson) throws InterruptedException {
        redisson.shutdown(0, 0, TimeUnit.SECONDS);
        Thread.sleep(1000);
    }

    static void ready() throws Exception {
        System.out.println("ready");
        System.in.read();
    }
}
